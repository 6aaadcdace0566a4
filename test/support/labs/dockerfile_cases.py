"""Small Dockerfiles, one for each piece of syntax, with the result that Docker's Dockerfile reference gives for BuildKit.

A case leaves its result in /result of the image. BASE stands for an image of busybox, and SERVER for a web server that has
DOWNLOAD at /file. The steps follow `FROM BASE`, unless they have a FROM of their own.
"""
import dataclasses
import hashlib
import os
from typing import Any

ARCH = "amd64" if os.uname().machine == "x86_64" else "arm64"
DOWNLOAD = b"downloaded\n"
FILES = {"a.txt": "a\n", "b.txt": "b\n", "app.json": "{}\n", "src/main.go": "main\n", "src/notes.md": "notes\n",
         "src/deep/data.json": "{}\n"}
LIST = "RUN cd /out && busybox find . -type f | busybox sort >/result"
SECRET = {"secrets": ["token"]}  # its value is "hush"


@dataclasses.dataclass
class Case:
    name: str
    steps: str
    result: str  # compared word by word
    files: dict[str, str] = dataclasses.field(default_factory=dict)
    build: dict[str, Any] = dataclasses.field(default_factory=dict)  # further keys of Compose's `build`
    setting: str = ""  # a part of `kith service NAME --file` that only the image can have caused

    def context(self, base: str, server: str) -> dict[str, str]:
        text = self.steps if "FROM " in self.steps else "FROM BASE\n" + self.steps
        return {**FILES, **self.files, "Dockerfile": text.replace("BASE", base).replace("SERVER", server) + "\n"}


# The syntax of popular applications and templates.
COMMON = [
    Case("multi-stage, ARG in FROM, syntax and check directives",
         "# syntax=docker/dockerfile:1\n# check=error=true\nARG IMAGE=BASE\nFROM $IMAGE AS one\nRUN echo one >/one\n"
         "FROM ${IMAGE}\nCOPY --from=one /one /result", "one"),
    Case("optional globs", "COPY a.txt yarn.lock* b.tx[t] /out/\n" + LIST, "./a.txt ./b.txt"),
    Case("only glob, no match", "RUN mkdir /out\nCOPY yarn.lock* /out/\nRUN echo none $(ls /out) >/result", "none"),
    Case("several sources into .", "WORKDIR /out\nCOPY a.txt b.txt .\n" + LIST, "./a.txt ./b.txt"),
    Case("COPY --from=image", "COPY --from=BASE /etc/base /result", "base"),
    Case("COPY --chmod=octal", "COPY --chmod=640 a.txt /\nRUN stat -c %a /a.txt >/result", "640"),
    Case("COPY --chmod=symbolic", "COPY --chmod=u=rwx,g=rx,o= a.txt /\nRUN stat -c %a /a.txt >/result", "750"),
    Case("COPY --chown=$ARG", "ARG ID=12\nCOPY --chown=$ID:${ID} a.txt /\nRUN stat -c %u:%g /a.txt >/result", "12:12"),
    Case("COPY --link", "COPY --link a.txt /result", "a"),
    Case("COPY --parents", "COPY --parents a.txt src/deep/*.json /out/\n" + LIST, "./a.txt ./src/deep/data.json"),
    Case("COPY --exclude", "COPY --exclude=*.md src /out/\n" + LIST, "./deep/data.json ./main.go"),
    Case("RUN heredoc", "RUN <<END\nword=one\necho $word >/result\necho two >>/result\nEND", "one two"),
    Case("RUN cat heredoc", "FROM BASE\nRUN cat <<'END' >/result\nFROM $nowhere\nEND", "FROM $nowhere"),
    Case("COPY heredoc", "ARG WORD=one\nCOPY <<END /result\n$WORD two\nEND", "one two"),
    Case("cache mount", "RUN --mount=type=cache,target=/cache touch /cache/file\n"
         "RUN --mount=type=cache,target=/cache ls /cache >/result\nRUN test ! -e /cache/file", "file"),
    Case("two locked cache mounts", "RUN --mount=type=cache,target=/one,sharing=locked \\\n"
         "    --mount=type=cache,target=/two,sharing=locked echo 1 >/one/1 && cat /one/1 >/two/2 && cat /two/2 >/result", "1"),
    Case("cache mount private", "RUN --mount=type=cache,target=/private,sharing=private echo 1 >/private/1 && cat /private/1 >/result\n"
         "RUN test ! -e /private/1", "1"),
    Case("cache mount with variables", "ARG DIR=/named\nRUN --mount=type=cache,id=of-$DIR,target=${DIR} touch /named/1\n"
         "RUN --mount=type=cache,id=of-/named,target=/other ls /other >/result", "1"),
    Case("cache mount relative", "WORKDIR /app\nRUN --mount=type=cache,target=.cache touch /app/.cache/1 && ls .cache >/result\n"
         "RUN test ! -e /app/.cache/1", "1"),
    Case("cache mount uid", "RUN --mount=type=cache,target=/owned,uid=12,gid=13 stat -c %u:%g /owned >/result", "12:13"),
    Case("bind mount absolute", "RUN --mount=type=bind,source=a.txt,target=/in cat /in >/result", "a"),
    Case("bind mount relative", "WORKDIR /app\nRUN --mount=type=bind,source=a.txt,target=a.txt cat /app/a.txt >/result", "a"),
    Case("bind mount target=.", "WORKDIR /app\nRUN --mount=type=bind,target=. cat src/main.go >/result", "main"),
    Case("mount without type", "RUN --mount=target=/in cat /in/a.txt >/result", "a"),
    Case("mount with type last", "RUN --mount=target=/last,type=cache touch /last/1 && ls /last >/result", "1"),
    Case("bind mount from stage", "FROM BASE AS one\nCOPY b.txt /out/\nFROM BASE\n"
         "RUN --mount=type=bind,from=one,source=/out,target=/in cat /in/b.txt >/result", "b"),
    Case("bind mount from image", "RUN --mount=from=BASE,source=/etc/base,target=/in cat /in >/result", "base"),
    Case("tmpfs mount", "RUN --mount=type=tmpfs,target=/ram stat -f -c %T /ram >/result", "tmpfs"),
    Case("secret file", "RUN --mount=type=secret,id=token cat /run/secrets/token >/result", "hush", build=SECRET),
    Case("secret absent", "RUN --mount=type=secret,id=other test -e /run/secrets/other || echo absent >/result", "absent"),
    Case("secret env", "RUN --mount=type=secret,id=token,env=TOKEN echo $TOKEN >/result", "hush", build=SECRET),
    Case("RUN --network", "RUN --network=none wget -qO- http://SERVER/file >/result || echo unreachable >/result", "unreachable"),
    Case("BUILDPLATFORM, TARGETARCH", "FROM --platform=$BUILDPLATFORM BASE\nARG TARGETOS\nARG TARGETARCH\n"
         "RUN echo $TARGETOS $TARGETARCH >/result", "linux " + ARCH),
    Case("several ARGs on a line", "ARG A=1 B=2\nRUN echo $A $B >/result", "1 2"),
    Case("stage chosen by ARG", "ARG KIND=two\nFROM BASE AS kind-one\nRUN echo one >/result\nFROM BASE AS kind-two\n"
         "RUN echo two >/result\nFROM kind-${KIND}", "two"),
    Case("stage chosen by TARGETARCH", "FROM BASE AS for-amd64\nRUN echo amd64 >/result\nFROM BASE AS for-arm64\n"
         "RUN echo arm64 >/result\nFROM for-$TARGETARCH", ARCH),
    Case("ARG inherited from parent stage", "FROM BASE AS parent\nARG WORD=one\nFROM parent\nRUN echo is $WORD >/result", "is one"),
    Case("global ARG redeclared", "ARG WORD=one\nFROM BASE\nARG WORD\nRUN echo $WORD >/result", "one"),
    Case("pattern expansion", "ARG VERSION=v1.2.3\nENV A=${VERSION#v} B=${VERSION%.*} C=${VERSION//./_}\n"
         "RUN echo $A $B $C >/result", "1.2.3 v1.2 v1_2_3"),
    Case("default expansion", "ARG SET=1\nARG UNSET\nENV A=${UNSET:-one} B=${SET:+two}\nRUN echo $A $B >/result", "one two"),
    Case("HEALTHCHECK", "COPY a.txt /result\nHEALTHCHECK --interval=987ms CMD true", "a", setting="987ms"),
    Case("HEALTHCHECK --start-interval", "COPY a.txt /result\nHEALTHCHECK --start-period=9s --start-interval=76ms CMD true", "a",
         setting="76ms"),
    Case("SHELL", 'SHELL ["/bin/env", "WORD=one", "/bin/sh", "-c"]\nRUN echo $WORD >/result', "one"),
    Case("RUN writes below VOLUME", "RUN mkdir /data\nVOLUME /data\nRUN touch /data/kept\nRUN echo has $(ls /data) >/result", "has kept"),
    Case("WORKDIR after USER", "COPY --chown=12 a.txt /result\nUSER 12:13\nWORKDIR /made\nRUN stat -c %u:%g /made >/result", "12:13"),
    Case("ADD URL", "ADD http://SERVER/file /result", "downloaded"),
    Case("ADD --checksum", "ADD --checksum=sha256:%s http://SERVER/file /result" % hashlib.sha256(DOWNLOAD).hexdigest(), "downloaded"),
    Case("dockerignore allowlist", "COPY . /out\n" + LIST, "./a.txt ./src/deep/data.json", {".dockerignore": "*\n!a.txt\n!src/deep\n"}),
    Case("dockerignore !**/glob", "COPY . /out\n" + LIST, "./app.json ./src/deep/data.json", {".dockerignore": "*\n!**/*.json\n"}),
    Case("dockerignore Rails style", "COPY . /out\n" + LIST, "./a.txt ./app.json ./b.txt ./log/.keep",
         {".dockerignore": "/src/\n/log/*\n!/log/.keep\n/Dockerfile*\n/.dockerignore\n", "log/.keep": "", "log/old": ""}),
    Case("Dockerfile.dockerignore", "COPY . /out\n" + LIST, "./b.txt",
         {".dockerignore": "b.txt\n", "Dockerfile.dockerignore": "*\n!b.txt\n"}),
]

# Other forms of what Kith rewrites or copies for a builder.
VARIANTS = [
    Case("stage chosen by build.args", "ARG KIND=one\nFROM BASE AS Kind-one\nRUN exit 1\nFROM BASE AS Kind-two\nRUN echo two >/result\n"
         "FROM kind-${KIND:-none}", "two", build={"args": ["KIND=two"]}),
    Case("an unused stage", "FROM BASE AS wanted\nCOPY a.txt /result\nFROM BASE\nCOPY --link --chmod=+x a.txt /", "a",
         build={"target": "wanted"}),
    Case("ARG over two stages", "ARG A=global\nFROM BASE AS one\nARG A\nARG B C=old\nFROM one AS two\nARG C=new\nFROM two\nARG C\n"
         "ENV D=$A\nRUN echo $A $B $C $D >/result", "global given new global", build={"args": ["B=given"]}),
    Case("ARG of another stage", "FROM BASE AS one\nARG WORD=one\nRUN touch /x\nFROM BASE\nCOPY --from=one /x /x\n"
         "RUN echo is $WORD >/result", "is"),
    Case("VOLUME of a parent stage", 'FROM BASE AS one\nRUN mkdir /data\nVOLUME ["/data"]\nFROM one\nRUN touch /data/kept\n'
         "RUN echo has $(ls /data) >/result", "has kept", setting="/data"),
    Case("VOLUME of a copied stage", "FROM BASE AS one\nRUN mkdir /data\nVOLUME /data\nRUN echo kept >/data/file\nFROM BASE\n"
         "COPY --from=one /data/file /result", "kept"),
    Case("CRLF and a byte order mark",
         "\ufeffFROM BASE AS one\r\nARG A=1 \\\r\n# why\r\n  B=2\r\nFROM one\r\nRUN echo $A $B >/result\r", "1 2"),
    Case("a glob of ignored files", "RUN mkdir /out\nCOPY *.txt /out/\nRUN echo none $(ls /out) >/result", "none",
         {".dockerignore": "*.txt"}),
    Case("--exclude from a stage", "FROM BASE AS one\nCOPY src /all/src\nFROM BASE\n"
         "COPY --from=one --exclude=*.md --exclude=**/*.json /all/src/ /out/\n" + LIST, "./main.go"),
    Case("--exclude with several sources", "COPY --exclude=a.* --exclude=deep *.txt ./src /out/\n" + LIST, "./b.txt ./main.go ./notes.md"),
    Case("a script with #!", "RUN <<END\n#!/bin/env sh\nword=one\ncat >/result\necho $word >>/result\nEND", "one"),
    Case("the owners of WORKDIR", "ARG UNUSED\nFROM BASE AS one\nWORKDIR /w/1\nFROM one\nRUN chmod 777 /w\nWORKDIR /w/2\nUSER 12:13\n"
         "WORKDIR /w/3\nCOPY a.txt .\nWORKDIR /w/4\nUSER 0\nWORKDIR /w/5\nCOPY --chown=12 --chmod=700 a.txt .\n"
         "RUN stat -c %u:%a /w/* >/result", "0:755 0:755 12:755 12:755 0:755"),
    Case("a shift is no here-document", 'RUN echo $((1<<2)) "<<END" >/result', "4 <<END"),
    Case("a bind mount lacks ignored files", "RUN --mount=type=bind,target=/in ls /in >/result", "app.json b.txt src",
         {".dockerignore": "a.txt\nDockerfile\n"}),
    Case("dockerignore with a wildcard directory", "COPY . /out\n" + LIST, "./src/[id]/a b.go ./src/main.go",
         {".dockerignore": "\ufeff**\r\n!s*/**/*.go\r\n", "src/[id]/a b.go": ""}),
    Case("Dockerfile.dockerignore after a rewrite", "COPY . /out/\nCOPY none* /out/\n" + LIST, "./b.txt",
         {"Dockerfile.dockerignore": "*\n!b.txt\n"}),
]
