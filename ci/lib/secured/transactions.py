"""Wrong passwords and ACL LOAD inside MULTI."""
import pathlib, time

from lib.clusters.nodes import expect
from lib.secured import users
from lib.waiting import Failed

DELAY_MS = 100
# A timer that counts whole milliseconds can end this much early.
ROUNDING_MS = 2


def execute(link, *requests):
    """Returns the reply of EXEC."""
    *queued, replies = link.pipeline([["MULTI"], *requests, ["EXEC"]])
    expect("the replies before EXEC", queued, ["OK"] + ["QUEUED"] * len(requests))
    return replies


def wrong_passwords(deployment, program):
    """The delays double and add up, as they do outside a transaction."""
    server, name = deployment.start_with_users(program, f"auth-failure-delay {DELAY_MS}"), users.REPLICA[0]
    for guess, count in [(["AUTH", name, "wrong"], 1), (["AUTH", name, "wrong"], 3), (["HELLO", 2, "AUTH", name, "wrong"], 1)]:
        deployment.step(f"{count} of {guess[0]}")
        with server.connect() as link:
            start = time.monotonic()
            *errors, user = execute(link, *[guess] * count, ["ACL", "WHOAMI"])
            elapsed = (time.monotonic() - start) * 1000
        expect("the errors", [str(error).split()[0] for error in errors], ["WRONGPASS"] * count)
        expect("the user after them", user.decode(), users.ADMIN[0])
        if elapsed < (least := sum((DELAY_MS << number) - ROUNDING_MS for number in range(count))):
            raise Failed(f"EXEC took {elapsed:.0f} ms, expected at least {least}")


def many_guesses(deployment, program):
    """Where the delays end, the guessing ends too."""
    with deployment.start_with_users(program, "auth-failure-delay 1").connect() as link:
        *_, last = execute(link, *[["AUTH", users.ADMIN[0], "wrong"]] * 100, ["AUTH", *users.ADMIN])
        expect("the reply to the right password", str(last).split()[0], "WRONGPASS")
        expect("the reply to it outside a transaction", link.call("AUTH", *users.ADMIN), "OK")


def acl_load(deployment, program):
    """ACL LOAD is refused, so that it cannot undo the transaction's later changes of users."""
    file = pathlib.Path(deployment.home, "users.acl")
    file.write_text("\n".join(users.LOCKED))
    server = deployment.start(program, f'aclfile "{file}"', auth=users.ADMIN)
    file.write_text("\n".join([*users.LOCKED, "user loaded"]))
    with server.connect() as link:
        replies = execute(link, ["ACL", "SETUSER", "earlier"], ["ACL", "LOAD"], ["ACL", "SETUSER", "later"])
        expect("the reply of EXEC", list(map(str, replies)), ["OK", "ERR ACL LOAD is not allowed inside a transaction", "OK"])
        expect("the users after EXEC", set(link.call("ACL", "USERS")), {b"admin", b"default", b"earlier", b"later"})
        link.call("ACL", "LOAD")
        expect("the users after ACL LOAD alone", set(link.call("ACL", "USERS")), {b"admin", b"default", b"loaded"})


CASES = [wrong_passwords, many_guesses, acl_load]
