"""The failure mode "local": the process counts by itself while no node answers.

A LocalCheck finds a request's counters in its limit's Table. Each counter is a sliding Log, as on a node. While a node
answers, the check only records that node's decisions, so that an outage gives nobody a fresh limit. Otherwise it
decides, and words its answer as a node with the default settings would.

Processes share nothing, and a node never learns what was counted here.
"""

from .check import LocalCheck, Paid
from .table import reset_local_counts

__all__ = ["LocalCheck", "Paid", "reset_local_counts"]
