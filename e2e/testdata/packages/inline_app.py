"""The FastAPI application of TestDeployOneLineLimits."""

import os

from fastapi import Depends, FastAPI
from murmurate.fastapi import limit

app = FastAPI()
by_address = limit(os.environ["RATE"])
by_user = limit(os.environ["RATE"], key=lambda request: request.query_params["user"])


@app.get("/by-address", dependencies=[Depends(by_address)])
@app.get("/by-user", dependencies=[Depends(by_user)])
def welcome() -> str:
    return "welcome"
