"""A small HTTP/1.1 client for calls to nodes.

A general client takes more CPU than all the rest of an admission. This one has no redirects, cookies, compression or
forward proxies. `request` encodes a call and `response` parses the answer. `blocking` and `asynchronous` move the
bytes, and keep the connections. `addresses` looks up host names, and `deadline` times every wait.

A connection carries one call at a time, because a node answers in order and a slow call would hold up the next.
It is used again only after a whole response, so no call can get another's answer.
"""

# For each IP address. The blocking client opens more if it has more threads, but does not keep them.
MAX_CONNECTIONS = 128
# Far shorter than the idle timeouts of nodes and common proxies. A call that crosses the server's closing of a
# connection looks as if it may have been applied, and so cannot always be repeated.
IDLE_SECONDS = 15.0
READ_BYTES = 16 << 10
