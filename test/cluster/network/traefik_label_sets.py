"""Thirty label sets, after a survey of 273 public Compose files with Traefik rules.

There, 96 % of the rules have only Host, 23 % of the files redirect to HTTPS, 8 % have a password and 5 % headers. Each rarer kind
appears here at least once, so that the plain ones are underrepresented.

In a set, `~` is its name, and R, S and M stand for the prefixes of routers, services and middlewares.
"""
PORT = "S.~.loadbalancer.server.port=9000"
HOST = "R.~.rule=Host(`~.example`)"
PLAIN = [HOST, "R.~.entrypoints=web"]
TLS = ["R.~.entrypoints=websecure", "R.~.tls=true"]
SECURE = [HOST, *TLS]
TWIN = ["R.~-http.rule=Host(`~.example`)", "R.~-http.entrypoints=web"]
TO_HTTPS = [*SECURE, *TWIN, "R.~-http.middlewares=~-https", "M.~-https.redirectscheme.scheme=https"]
OWN = "R.~.middlewares=~"
APR1 = "ann:$apr1$MVVKS3Eq$cM4LOwzxwBF1ayUM81luk1"
BCRYPT = "ann:$2y$05$abcdefghijklmnopqrstuuOQiyCxlgf/oeuTqixKmWdcYUh4Hjl0a"  # both of "secret"

SHARED = ["M.to-https.redirectscheme.scheme=https", "M.to-https.redirectscheme.permanent=true", "M.staff.basicauth.users=" + BCRYPT]

SETS = {
    "bare": [HOST],
    "port": [HOST, PORT],
    "plain": [*PLAIN, PORT],
    "named": [*PLAIN, "R.~.service=other@docker", "S.other.loadbalancer.server.port=9000", "S.other.loadbalancer.passhostheader=true"],
    "case": ["traefik.HTTP.Routers.~.Rule=Host(`CASE.example`)", "traefik.HTTP.Routers.~.entryPoints=web"],
    "names": ["R.~.rule=Host(`~.example`) || Host(`www.~.example`)", PORT],
    "ports": [*PLAIN, PORT, "R.~.service=~", "R.~-b.rule=Host(`www.~.example`)", "R.~-b.service=~-b",
              "S.~-b.loadbalancer.server.port=8000"],
    "secure": SECURE,
    "resolver": [HOST, "R.~.entrypoints=websecure", "R.~.tls.certresolver=letsencrypt", PORT],
    "both": [*SECURE, *TWIN, PORT],
    "network": [*PLAIN, "traefik.docker.network=default"],
    "redirect": TO_HTTPS,
    "permanent": [*TO_HTTPS, "M.~-https.redirectscheme.permanent=true", PORT],
    "shared": [*SECURE, *TWIN, "R.~-http.middlewares=to-https@docker"],
    "twice": [*SECURE, *TWIN, "R.~-http.middlewares=to-https", "R.~.middlewares=to-https", PORT],
    "noop": [*TO_HTTPS, "R.~-http.service=noop@internal"],
    "password": [*TO_HTTPS, OWN, "M.~.basicauth.users=" + APR1],
    "admin": [*PLAIN, "R.~-b.rule=Host(`~.example`) && PathPrefix(`/api`)", "R.~-b.middlewares=staff"],
    "chain": [*PLAIN, OWN, "M.~.chain.middlewares=~-lan,~-user", "M.~-lan.ipwhitelist.sourcerange=10.0.0.0/8, 192.168.0.0/16",
              "M.~-user.basicauth.users=" + APR1, "M.~-user.basicauth.headerfield=X-User", "M.~-user.basicauth.removeheader=true"],
    "hardened": [*TO_HTTPS, OWN, "M.~.headers.stsSeconds=31536000", "M.~.headers.stsIncludeSubdomains=true", "M.~.headers.stsPreload=true",
                 "M.~.headers.frameDeny=true", "M.~.headers.contentTypeNosniff=true", "M.~.headers.browserXssFilter=true"],
    "headers": [*PLAIN, "R.~.middlewares=~,~-b", "M.~.headers.customrequestheaders.X-Forwarded-Proto=https",
                "M.~.headers.customrequestheaders.X-User=a", "M.~-b.headers.customrequestheaders.X-User=b",
                "M.~.headers.customresponseheaders.X-Robots-Tag=noindex, nofollow", "M.~-b.headers.customresponseheaders.X-Robots-Tag=all",
                "M.~.headers.customresponseheaders.X-Powered-By="],
    "sso": [*PLAIN, OWN, "M.~.forwardauth.address=http://bare:8000/verify?from=sso", "M.~.forwardauth.authResponseHeaders=X-User"],
    "www": ["R.~.rule=Host(`~.example`) || Host(`www.~.example`)", OWN, r"M.~.redirectregex.regex=^http://www\.(~\..+)",
            "M.~.redirectregex.replacement=http://${1}", "M.~.redirectregex.permanent=true"],
    "office": [*PLAIN, OWN, "M.~.ipallowlist.sourcerange=192.0.2.0/24"],
    "strip": ["R.~.rule=Host(`~.example`) && PathPrefix(`/api`)", OWN, "M.~.stripprefix.prefixes=/api"],
    "rewrite": [*PLAIN, OWN, "M.~.replacepathregex.regex=^/api/(.*)", "M.~.replacepathregex.replacement=/v2/$1"],
    "exact": ["R.~.rule=Host(`~.example`) && (Path(`/api`) || PathPrefix(`/api/`))", OWN, "M.~.addprefix.prefix=/app"],
    "regexp": [r"R.~.rule=HostRegexp(`^(a|b)-.+\.~\.example$`)"],
    "backend": [*SECURE, "S.~.loadbalancer.server.port=9443", "S.~.loadbalancer.server.scheme=https"],
    "buffering": [*PLAIN, OWN, "M.~.buffering.maxRequestBodyBytes=1000"],
}

REFUSED = {"regexp": "traefik.http.routers.regexp.rule", "buffering": "traefik.http.middlewares.buffering.buffering.maxRequestBodyBytes"}


def expand(name, lines):
    prefixes = {"R.": "traefik.http.routers.", "S.": "traefik.http.services.", "M.": "traefik.http.middlewares."}
    full = [prefixes.get(line[:2], line[:2]) + line[2:].replace("~", name) for line in lines]
    return dict(line.split("=", 1) for line in ["traefik.enable=true", *full])
