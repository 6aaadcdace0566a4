"""The step in which a CI job signs in with an ID token."""
import json
import time
from typing import Any
from pathlib import Path

import jwt
from cryptography.hazmat.primitives.asymmetric import ec

from convergence import demand, persists
from servers import HTTP_PORT, Server
from steps.kinds import step
from world import TIMEOUT_S, World, require

ISSUER = "https://ci.example"
JOB = {"repository_id": "456789", "ref": "refs/heads/main"}


def log_in(server: Server, body: Path) -> int:
    """The HTTP status. Without TLS, only a client on the server may sign in."""
    return int(server.shell(f"curl -s -m {TIMEOUT_S} --noproxy '*' -o /dev/null -w '%{{http_code}}' --json @{body} "
                            f"http://127.0.0.1:{HTTP_PORT}/api/v1/login || :"))


@step("lifecycle", may_overlap=False)
def ci_login(world: World) -> None:
    """Every server admits the job that has all claims of a rule, and none admits one that lacks a claim."""
    require(not world.may_be_mixed and not world.recovering)
    key: Any = ec.generate_private_key(ec.SECP256R1())  # PyJWT takes key objects, but declares only str
    directory = world.directory / f"issuer-{next(world.numbers)}"
    public = {**json.loads(jwt.algorithms.ECAlgorithm.to_jwk(key.public_key())), "kid": "1"}
    rule = {"all": [{"claim": claim, "is": value} for claim, value in JOB.items()], "roles": ["viewer"]}

    def await_status(status: int, **claims: str) -> None:
        token = jwt.encode({"iss": ISSUER, "aud": "kith", "sub": "job", "exp": int(time.time()) + 600, **JOB, **claims}, key, "ES256",
                           {"kid": "1"})
        (directory / "login.json").write_text(json.dumps({"issuer": "ci", "id_token": token}))
        demand(world, "no-effect" if status == 200 else "exposure", "ci-login",
               persists(lambda: [server.name for server in world.servers if log_in(server, directory / "login.json") != status]))

    directory.mkdir()
    (directory / "issuer.yaml").write_text(json.dumps(
        {"issuer": "ci", "url": ISSUER, "client": "kith", "claims": [rule], "keys": json.dumps({"keys": [public]})}))
    if world.kith("issuer apply", str(directory / "issuer.yaml")).ok:
        await_status(200)
        await_status(403, ref="refs/heads/test")
        world.kith("issuer rm", "ci")
