from flask import Flask
from murmurate.flask import limit

app = Flask(__name__)


@app.post("/flask")
@limit("5/min")
def login():
    return "welcome"
