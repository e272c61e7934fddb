"""The paths by which policies can name a request."""

import re
from urllib.parse import quote, unquote_to_bytes

_MAX_OTHER_PATHS = 8
_SPECIAL = re.compile(rb"[%?#]")


def describe_paths(*, sent: bytes | None, prefix: bytes, routed: bytes, mounted: bytes) -> dict[str, object]:
    """Returns the fields of /v1/admit for a request's paths. All arguments but `sent` are decoded.

    `sent` is the original target, if the server gives it. The application is deployed under `prefix`, and routes
    by `routed`. `mounted` is the end of that which is left for the innermost mounted application.
    """
    routed = _rooted(routed)
    has_one_name = not prefix and sent == routed == mounted
    if has_one_name and not _SPECIAL.search(routed):  # the common case, at a fraction of the cost
        return {"path": routed.decode("latin-1")}

    whole = prefix.rstrip(b"/") + routed
    original = (sent or b"").partition(b"?")[0]
    path = escape_hash(original.decode("latin-1")) or _encode(whole)
    decoded = unquote_to_bytes(original) or whole

    # The other fields are sent only if they add a name.
    fields: dict[str, object] = {"path": path}
    if routed != decoded:
        fields["app_path"] = _encode(routed)
    names = dict.fromkeys([whole, *_relative_paths(whole, _rooted(mounted))])
    others = [_encode(name) for name in names if name not in (decoded, routed, b"/")]
    if others:
        fields["other_paths"] = others[:_MAX_OTHER_PATHS]
    return fields


def escape_hash(text: str) -> str:
    """A node ends a target at "#", but uvicorn gives the application what follows as well."""
    return text.replace("#", "%23")


def _relative_paths(whole: bytes, mounted: bytes) -> list[bytes]:
    """Returns the path within each mount, innermost first.

    Frameworks join the prefixes of nested mounts, so each segment may have been one.
    """
    paths = [mounted]
    segments = [segment for segment in whole.removesuffix(mounted).split(b"/") if segment]
    for segment in reversed(segments[-_MAX_OTHER_PATHS:]):
        paths.append(b"/" + segment + paths[-1])
    return paths


def _rooted(path: bytes) -> bytes:
    """Under the prefix /api, gunicorn turns /apilogin into "login", which Flask routes as /login."""
    return path if path.startswith(b"/") else b"/" + path


def _encode(path: bytes) -> str:
    return quote(path, safe="/!$&'()*+,;=:@")
