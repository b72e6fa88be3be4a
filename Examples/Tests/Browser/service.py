"""The service under test, as a process of its own, and buyers who talk with it without a browser."""

import json
import os
import pathlib
import signal
import sqlite3
import subprocess
import tempfile
import urllib.error
import urllib.parse
import urllib.request
import uuid

ADMIN = "operator-of-browser-tests"
BACKEND = "backend-of-the-shop-in-browser-tests"
# Past any proxy that the environment names.
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Service:
    """`reservation-service serve` with a store of its own. `start` starts it again on the same port and store.

    It offers `stock`, the text of a CSV file, or else the demonstration.
    """

    def __init__(self, *arguments, stock=None):
        self.folder = tempfile.TemporaryDirectory(prefix="browser-")
        self.arguments = arguments
        self.port = 0
        self.process = None
        self.store = f"sqlite:{self.folder.name}/r.sqlite"
        if stock:
            self.import_stock(stock)
        self.start()

    def import_stock(self, text):
        """Imports a CSV file with this text, also while the service runs."""
        file = pathlib.Path(self.folder.name, "stock.csv")
        file.write_text(text, encoding="utf-8")
        done = subprocess.run(
            [os.environ["RESERVATION_SERVICE"], "import", file, "--store", self.store], capture_output=True, text=True)
        assert done.returncode == 0, done.stderr

    def start(self):
        program = os.environ["RESERVATION_SERVICE"]
        self.process = subprocess.Popen(
            [
                program, "serve", "--demo", "--store", self.store, "--port", str(self.port),
                "--admin-token", ADMIN, "--log-level", "error",
                "--node-timeout", "1600ms", "--connect-timeout", "20s", *self.arguments,
            ],
            env={**os.environ, "RESERVATION_BACKEND_TOKEN": BACKEND},
            stdout=subprocess.PIPE,
            text=True,
        )
        # Ends with the process, should that not come up.
        for line in self.process.stdout:
            if "Listening on" in line:
                self.url = line.split()[-1]
                self.port = int(self.url.rsplit(":", 1)[1])
                return
        raise RuntimeError("the service does not start")

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        try:
            self.process.wait(timeout=40)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
            raise
        finally:
            self.process.stdout.close()

    def close(self):
        if self.process.poll() is None:
            self.stop()
        self.folder.cleanup()

    def let_pass(self, count):
        """So many more of the only line that is used have had their turn, as if somebody had decided on them."""
        self.execute("UPDATE queue_partition SET served = served + ? WHERE accepted > 0", count)

    def end_holds(self):
        """The time of every hold is up."""
        self.execute("UPDATE reservation SET expires_at = created_at + 1 WHERE state = 'held'")

    def execute(self, statement, *values):
        with sqlite3.connect(f"{self.folder.name}/r.sqlite", timeout=10) as database:
            database.execute(statement, values)
        database.close()

    def line_up_elsewhere(self, count, **line):
        """So many others are in line for this."""
        for _ in range(count):
            token = self.ask("POST", "/v1/sessions")[1]["token"]
            status, answer = self.ask("POST", "/v1/reservations", token, {"lines": [line]}, key=str(uuid.uuid4()))
            assert status == 202, answer

    def ask(self, method, path, token=None, body=None, key=None, user=None):
        """Status and JSON."""
        request = urllib.request.Request(self.url + path, method=method)
        if token:
            request.add_header("Authorization", f"Bearer {token}")
        if key:
            request.add_header("Idempotency-Key", key)
        if user:
            request.add_header("On-Behalf-Of", user)
        data = None
        if body is not None:
            request.add_header("Content-Type", "application/json")
            data = json.dumps(body).encode()
        try:
            with DIRECT.open(request, data, timeout=30) as answer:
                return answer.status, json.load(answer)
        except urllib.error.HTTPError as error:
            return error.code, json.load(error)

    def for_user(self, user, path="", body=None, method="POST", key=None):
        """The shop's backend acts on a user's reservations. The reservation that results."""
        status, answer = self.ask(method, f"/v1/reservations{path}", BACKEND, body, key or str(uuid.uuid4()), user)
        assert status in (200, 201), answer
        return answer

    def item(self, name):
        return self.ask("GET", f"/v1/items/{urllib.parse.quote(name, safe='')}")[1]

    def buy_elsewhere(self, **line):
        """Somebody else holds this. Their token and reservation."""
        token = self.ask("POST", "/v1/sessions")[1]["token"]
        status, answer = self.ask(
            "POST", "/v1/reservations", token, {"lines": [line]}, key=str(uuid.uuid4()))
        assert status == 201, answer
        return token, answer
