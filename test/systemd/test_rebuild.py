#!/usr/bin/python3
"""All hosts of a WordPress stack are destroyed. The commands of "Rebuilding a cluster" in the manual bring it back.

    test_rebuild.py PACKAGE

The hosts are bare Debian servers. Each step needs those before it."""
import contextlib
import http.client
import http.cookies
import json
import os
import pathlib
import shutil
import sys
import tempfile
import time
import urllib.parse

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
import app_images  # noqa: E402
import manual  # noqa: E402
from cluster import ROOT, Failed, expect, expect_in, finish, on, story, wait  # noqa: E402
from copy_lab import copy_time_ms, isolate_mounts  # noqa: E402
from debian_hosts import DebianHosts  # noqa: E402
from networked import socket_in  # noqa: E402

PORT = 8080
PATIENCE_S = 240
BACK_UP = "kith backups run blog-db && kith backups run blog-wordpress"

# The database's password and the key that signs WordPress's cookies exist only as secrets of the cluster.
COMPOSE = """services:
  wordpress:
    image: oci:${IMAGES}:wordpress
    restart: unless-stopped
    deploy: {replicas: 2}
    ports: ["8080:80"]
    environment:
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_USER: wordpress
      WORDPRESS_DB_PASSWORD_FILE: /run/secrets/db_password
      WORDPRESS_CONFIG_EXTRA: define('WP_HOME', 'http://blog.test'); define('WP_SITEURL', WP_HOME);
    secrets: [db_password]
    volumes: ["uploads:/var/www/html/wp-content/uploads"]
    depends_on:
      db: {condition: service_healthy}
      redis: {condition: service_started}
    x-kith:
      secrets: {WORDPRESS_KEY: cookie-key}
      backup: /mnt/backups
  db:
    image: oci:${IMAGES}:mariadb
    restart: unless-stopped
    environment:
      MARIADB_ROOT_PASSWORD_FILE: /run/secrets/root_password
      MARIADB_DATABASE: wordpress
      MARIADB_USER: wordpress
      MARIADB_PASSWORD_FILE: /run/secrets/db_password
    secrets: [db_password, root_password]
    volumes: ["db:/var/lib/mysql"]
    healthcheck:
      test: ["CMD-SHELL", "mariadb -h127.0.0.1 -uwordpress -p$$(cat /run/secrets/db_password) -e 'select 1'"]
      interval: 2s
      timeout: 10s
      retries: 10
      start_period: 2m
    x-kith:
      data: {copies: 1, every: 5s}
      backup: /mnt/backups
  redis:
    image: oci:${IMAGES}:redis
    restart: unless-stopped
    x-kith: {data: cache}
volumes:
  db:
  uploads:
secrets:
  db_password: {external: true}
  root_password: {file: ./root-password}
"""


class Blog:
    """What outlives the hosts: the laptop with the project's directory, and a browser that is logged in."""

    def __init__(self, lab):
        self.lab, self.hosts = lab, lab.hosts[:3]
        self.cookies, self.posts, self.uploads = {}, {}, {}
        self.project = lab.directory / "blog"
        self.project.mkdir()
        (self.project / "compose.yaml").write_text(COMPOSE)
        (self.project / ".env").write_text("IMAGES=/srv/images\n")
        (self.project / "root-password").write_text(os.urandom(12).hex())
        (lab.directory / "bin/kith").symlink_to(os.path.join(lab.build, "kith"))

    def shell(self, command):
        """On the laptop, in the project's directory. Its kith is not installed, so it needs the path of the package."""
        done = self.lab.run("sh", "-c", command.replace("kith setup", "kith setup --package " + self.lab.package), cwd=self.project)
        if done.returncode:
            raise Failed("%s: %s" % (command, (done.stdout + done.stderr)[-2000:]))
        return done.stdout

    def destroy(self, host):
        host.power_off()
        shutil.rmtree(host.directory)
        self.hosts.remove(host)

    def request(self, path, body=None, headers=None, host=None, status=200):
        host = host or self.hosts[0]
        headers = {"Host": "blog.test", "Cookie": "; ".join("%s=%s" % pair for pair in self.cookies.items()), **(headers or {})}
        if isinstance(body, dict):
            body, headers["Content-Type"] = urllib.parse.urlencode(body), "application/x-www-form-urlencoded"
        with contextlib.closing(http.client.HTTPConnection(host.address, PORT)) as connection:
            try:
                connection.sock = socket_in("/run/netns/" + self.lab.network.name(self.lab.laptop), seconds=120 if body else 20)
                connection.sock.connect((host.address, PORT))
                connection.request("POST" if body else "GET", path, body, headers)
                response = connection.getresponse()
                content = response.read()
            except (OSError, http.client.HTTPException) as e:
                raise Failed("%s on %s: %r" % (path, host.name, e)) from e
        expect("the status of %s on %s (%s)" % (path, host.name, content[-200:]), response.status, status)
        if path == "/wp-login.php":
            for header in response.headers.get_all("Set-Cookie"):
                self.cookies.update({name: morsel.coded_value for name, morsel in http.cookies.SimpleCookie(header).items()})
        return content

    def api(self, route, body=None, headers=None, host=None):
        """WordPress's REST API, as the user who is logged in."""
        nonce = self.request("/wp-admin/admin-ajax.php?action=rest-nonce", host=host).decode()
        expect("a nonce: " + nonce[:80], nonce.isalnum(), True)  # without its database it sends an error page with status 200
        return json.loads(self.request("/?rest_route=/wp/v2/" + route, body, {"X-WP-Nonce": nonce, **(headers or {})}, host,
                                       201 if body else 200))

    def publish(self, title):
        """A private post, and an upload."""
        self.posts[title] = os.urandom(16).hex()
        self.api("posts", {"title": title, "content": self.posts[title], "status": "private"})
        content = os.urandom(200000).hex().encode()
        media = self.api("media", content, {"Content-Type": "text/plain", "Content-Disposition": "attachment; filename=%s.txt" % title})
        self.uploads[media["source_url"]] = content

    def has_everything(self, host):
        posts = self.api("posts&status=private&context=edit", host=host)
        expect("the posts", {post["title"]["raw"]: post["content"]["raw"] for post in posts}, self.posts)
        expect("the media library", {media["source_url"] for media in self.api("media", host=host)}, set(self.uploads))
        for url, content in self.uploads.items():
            expect("%s is unchanged" % url, self.request(urllib.parse.urlsplit(url).path, host=host) == content, True)
        return True

    def await_everything(self):
        for host in self.hosts:
            wait("the blog on " + host.name, lambda h=host: self.has_everything(h), PATIENCE_S, 1)

    def volume(self, name):
        return next(volume for volume in json.loads(self.shell("kith volumes -o json")) if volume["name"] == name)


def manual_commands():
    page = pathlib.Path(ROOT, "docs/guides/operate/recovery.md").read_text()
    return [command.text for command in manual.commands(manual.section(page, "Rebuild a cluster from backups"))]


def the_blog_is_backed_up(blog):
    """WordPress is installed on three hosts, gets a post and an upload, and is backed up"""
    blog.shell("kith setup root@a root@b root@c && kith backups init")
    for name in ("db-password", "cookie-key"):
        blog.shell("printf %s | kith secret set %s" % (os.urandom(12).hex(), name))
    blog.shell("kith deploy")
    # As in Docker, a volume at a path that the image lacks belongs to root.
    blog.shell("kith exec blog-wordpress/0 -- chown www-data: /var/www/html/wp-content/uploads")
    wait("the installer", lambda: blog.request("/wp-admin/install.php"), PATIENCE_S, 1)
    form = {"weblog_title": "Blog", "user_name": "admin", "admin_password": "test-password", "admin_password2": "test-password",
            "pw_weak": "on", "admin_email": "admin@example.com"}
    expect_in("the installation", b"Success!", blog.request("/wp-admin/install.php?step=2", form))
    blog.request("/wp-login.php", {"log": "admin", "pwd": "test-password"}, status=302)
    blog.publish("before")
    blog.await_everything()
    blog.shell(BACK_UP)


def the_manual_rebuilds_it(blog):
    """On three new hosts the blog has its rows and uploads, and accepts the cookie of the former cluster"""
    for host in list(blog.hosts):
        blog.destroy(host)
    blog.hosts = blog.lab.hosts[3:]
    for command in manual_commands():
        blog.shell(command)
    blog.await_everything()


def it_is_protected_again(blog):
    """The blog takes new posts, its backups continue in the same repositories, and its database survives the next dead host"""
    blog.publish("after")
    blog.shell(BACK_UP)
    if blog.volume("blog_db")["host"] == blog.volume("blog_uploads")["host"]:  # the uploads have no copy
        blog.shell("kith volume move blog_db --wait --timeout %ds" % PATIENCE_S)
    since_ms = time.time() * 1000
    home = wait("a current copy", lambda: (v := blog.volume("blog_db"))["failover"] == "automatic" and not v.get("problem")
                and any(copy_time_ms(copy) > since_ms for copy in v["copies"]) and v["host"], PATIENCE_S, 1)
    blog.destroy(next(host for host in blog.hosts if host.name == home))
    blog.await_everything()


def main():
    images = app_images.layout("mariadb", "redis", "wordpress")
    isolate_mounts()
    with tempfile.TemporaryDirectory() as backups, \
            DebianHosts(os.path.abspath(sys.argv[1]), ["bookworm"] * 6, "10.89.2",
                        {"/mnt/backups": backups, "/srv/images": images}) as lab:
        for host in lab.hosts:
            host.add_loop_devices()
        blog = Blog(lab)
        status = story(*on(blog, the_blog_is_backed_up, the_manual_rebuilds_it, it_is_protected_again))
        if status:
            print(blog.shell("kith volumes; kith ps; kith backups -o wide; kith events; true"))
        return status


if __name__ == "__main__":
    finish(main)
