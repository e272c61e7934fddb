"""Rate limits for Django: a decorator for views, and middleware.

Both use the blocking Client. Under ASGI they decide in the request's own thread, as Django's middleware does,
so the options' functions may read `request.user` and the database.
"""

from ._decorator import limit
from ._middleware import RateLimitMiddleware

__all__ = ["RateLimitMiddleware", "limit"]
