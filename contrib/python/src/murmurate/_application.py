"""The name that keeps an application's counters apart from those of other applications.

Nothing but the name can do that. The host, the directory, the source and the list of routes all differ between
instances of one application during a deploy, and those must share their counters.
"""

import os
import re

APPLICATION_VARIABLE = "MURMURATE_APPLICATION"

# The words in the names that frameworks, tutorials and project templates give to every application.
_STOCK_WORD = re.compile(
    r"""(my)?(
        asgi|django|fastapi|flask|flaskr|starlette|wsgi
        |api|app|application|backend|proj|project|server|service|site|web|webapp|website
        |base|conf|config|core|index|init|main|manage|root|routes|run|settings|src|urlconf|urls|views
        |demo|dev|example|hello|local|prod|production|quickstart|sample|tutorial
    )?""",
    re.VERBOSE,
)


def application_from_environment() -> str:
    return os.environ.get(APPLICATION_VARIABLE, "").strip()


def is_stock_name(name: str) -> bool:
    """Returns whether other applications are likely to have this name too."""
    words = re.split(r"[\W_]+", name.lower())
    return all(_STOCK_WORD.fullmatch(word) for word in words)
