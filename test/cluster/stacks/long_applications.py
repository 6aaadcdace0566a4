#!/usr/bin/python3
"""WordPress and a Flask application from Compose files, each with a staging copy, through drains, failures and redeploys.

The images come from test/support/labs/app_images.py.
"""
import concurrent.futures
import contextlib
import http.client
import json
import os
import signal
import sys
import threading
import time
import urllib.parse

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import app_images  # noqa: E402
from cluster import Failed, eventually, expect, expect_in, finish, on, story, wait  # noqa: E402
from networked import NetworkedCluster, socket_in  # noqa: E402

BLOGS = {"blog": 8080, "blog-staging": 9080}
SHOPS = {"shop": 8000, "shop-staging": 9000}
PATIENCE = 180

BLOG = """services:
  wordpress:
    image: oci:${IMAGES}:wordpress
    restart: unless-stopped
    deploy: {replicas: 2}
    ports: ["8080:80"]
    environment:
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_USER: wordpress
      WORDPRESS_DB_PASSWORD: ${DB_PASSWORD}
      WORDPRESS_CONFIG_EXTRA: define('WP_HOME', 'http://' . $$_SERVER['HTTP_HOST']); define('WP_SITEURL', WP_HOME);
    volumes:
      - uploads:/var/www/html/wp-content/uploads
      - ./probe.php:/var/www/html/probe.php:ro
    depends_on:
      db: {condition: service_healthy}
      redis: {condition: service_started}
  db:
    image: oci:${IMAGES}:mariadb
    restart: unless-stopped
    environment:
      MARIADB_ROOT_PASSWORD: root-${DB_PASSWORD}
      MARIADB_DATABASE: wordpress
      MARIADB_USER: wordpress
      MARIADB_PASSWORD: ${DB_PASSWORD}
    volumes: ["db:/var/lib/mysql"]
    healthcheck:
      test: ["CMD-SHELL", "mariadb -h127.0.0.1 -uwordpress -p$$MARIADB_PASSWORD -e 'select 1'"]
      interval: 5s
      timeout: 10s
      retries: 10
      start_period: 2m
  redis:
    image: oci:${IMAGES}:redis
    restart: unless-stopped
    command: redis-server --appendonly yes
volumes:
  db:
  uploads:
"""

PROBE = """<?php
$redis = new Redis();
$redis->connect('redis', 6379, 5);
$file = __DIR__ . '/wp-content/uploads/mark';
if (isset($_POST['mark'])) { file_put_contents($file, $_POST['mark']); $redis->set('mark', $_POST['mark']); }
echo json_encode(['upload' => @file_get_contents($file), 'redis' => $redis->get('mark')]);
"""

SHOP = """services:
  web:
    image: oci:${IMAGES}:${WEB_TAG:-python}
    restart: unless-stopped
    command: gunicorn --bind 0.0.0.0:8000 ${MODULE:-app}:app
    working_dir: /app
    volumes: ["./app:/app:ro"]
    ports: ["8000:8000"]
    environment:
      DATABASE_URL: postgresql://shop:${DB_PASSWORD:?set it in .env}@db/shop
    healthcheck:
      test: ["CMD", "curl", "-fsS", "http://localhost:8000/"]
      interval: 5s
      timeout: 10s
      retries: 5
      start_period: 30s
    depends_on:
      db: {condition: service_healthy}
  db:
    image: oci:${IMAGES}:postgres
    restart: unless-stopped
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: "${DB_PASSWORD}"}
    volumes:
      - db:/var/lib/postgresql/data
      - ./init.sql:/docker-entrypoint-initdb.d/init.sql:ro
    healthcheck:
      test: ["CMD-SHELL", "pg_isready -h 127.0.0.1 -U shop"]
      interval: 5s
      timeout: 10s
      retries: 10
      start_period: 2m
volumes:
  db:
"""

APP = """import contextlib, os, flask, psycopg2
app = flask.Flask(__name__)

@app.route("/", methods=["GET", "POST"])
def rows():
    with contextlib.closing(psycopg2.connect(os.environ["DATABASE_URL"], connect_timeout=5)) as db, db, db.cursor() as cursor:
        if flask.request.method == "POST":
            cursor.execute("INSERT INTO notes (text) VALUES (%%s)", [flask.request.form["text"]])
        cursor.execute("SELECT text FROM notes ORDER BY id")
        return {"version": %d, "rows": [row[0] for row in cursor]}
"""

INIT = "CREATE TABLE notes (id serial PRIMARY KEY, text text);\nINSERT INTO notes (text) VALUES ('init');\n"


def write(cluster, name, text):
    path = os.path.join(cluster.folder, name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)


def write_env(cluster, project, more=""):
    write(cluster, project + "/.env", "IMAGES=%s\nDB_PASSWORD=%s-password\n%s" % (cluster.images, project, more))


def deploy(cluster, stack, check=True):
    project, _, staging = stack.partition("-")
    words = ["deploy", "-f", os.path.join(cluster.folder, project, "compose.yaml")]
    if staging:
        words += ["-p", stack, "--publish", "+1000"]
    return cluster.running()[0].kith(*words, timeout=660, check=check)


def deploy_all(cluster, stacks):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda stack: deploy(cluster, stack), stacks))


def request(cluster, peer, port, path="/", form=None, seconds=20):
    """The body of a response with status 200, as the outside machine gets it."""
    with contextlib.closing(http.client.HTTPConnection(peer.addr, port)) as connection:
        try:
            connection.sock = socket_in(cluster.outside, seconds=seconds)
            connection.sock.connect((peer.addr, port))
            connection.request("POST" if form else "GET", path, form and urllib.parse.urlencode(form),
                               {"Content-Type": "application/x-www-form-urlencoded"})
            response = connection.getresponse()
            body = response.read().decode()
        except (OSError, http.client.HTTPException) as e:
            raise Failed("%s:%d%s: %r" % (peer.name, port, path, e)) from e
    if response.status != 200:
        raise Failed("%s:%d%s: status %d: %s" % (peer.name, port, path, response.status, body[-200:]))
    return body


def has_its_data(cluster, peer, stack):
    if stack in SHOPS:
        expect("the rows of " + stack, json.loads(request(cluster, peer, SHOPS[stack]))["rows"], cluster.rows[stack])
    else:
        expect("the title of " + stack, json.loads(request(cluster, peer, BLOGS[stack], "/?rest_route=/&_fields=name"))["name"], stack)
        expect("the upload of " + stack, request(cluster, peer, BLOGS[stack], "/wp-content/uploads/mark"), stack)
        expect("redis of " + stack, json.loads(request(cluster, peer, BLOGS[stack], "/probe.php"))["redis"], stack)
    return True


def add_row(cluster, stack):
    text = "%s %d" % (stack, len(cluster.rows[stack]))
    request(cluster, cluster.running()[0], SHOPS[stack], form={"text": text})
    cluster.rows[stack].append(text)


def all_work(cluster):
    """Each stack answers with its own data on each host, and the databases take new rows."""
    for stack in [*SHOPS, *BLOGS]:
        for peer in cluster.running():
            wait("%s on %s" % (stack, peer.name), lambda p=peer, s=stack: has_its_data(cluster, p, s), PATIENCE, 1)
    for stack in SHOPS:
        add_row(cluster, stack)
    cluster.wait_healthy(PATIENCE)


def host_of(cluster, volume):
    name = next(v["host"] for v in cluster.running()[0].ask("volumes") if v["name"] == volume)
    return next(peer for peer in cluster.peers if peer.name == name)


def power_off(cluster, peer):
    peer.kill_host()
    # A container that has changed its user outlives its kith-run.
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open("/proc/%s/mountinfo" % pid, encoding="utf-8", errors="replace") as mounts:
            if any(peer.data + "/" in line.split()[3] and line.split()[4] == "/etc/resolv.conf" for line in mounts):
                os.kill(int(pid), signal.SIGKILL)
    cluster.end_tunnel(peer)


@contextlib.contextmanager
def always_answering(cluster, stack):
    """Failed if a request to that shop fails meanwhile."""
    errors, over = [], threading.Event()

    def ask():
        while not over.wait(0.3):
            for peer in cluster.peers:
                try:
                    has_its_data(cluster, peer, stack)
                except Failed as e:
                    errors.append("%s %s" % (time.strftime("%T"), e))

    thread = threading.Thread(target=ask)
    thread.start()
    try:
        yield
    finally:
        over.set()
        thread.join()
    if errors:
        raise Failed("%d requests failed, from %s to %s" % (len(errors), errors[0], errors[-1]))


def shops(cluster):
    """A Flask application with PostgreSQL and its staging copy start, run their init script and take rows."""
    write_env(cluster, "shop")
    for name, text in {"compose.yaml": SHOP, "init.sql": INIT, "app/app.py": APP % 1}.items():
        write(cluster, "shop/" + name, text)
    cluster.rows = {stack: ["init"] for stack in SHOPS}
    deploy_all(cluster, SHOPS)
    for stack in SHOPS:
        add_row(cluster, stack)


def blogs(cluster):
    """WordPress with MariaDB and redis and its staging copy start, and can be installed."""
    write_env(cluster, "blog")
    write(cluster, "blog/compose.yaml", BLOG)
    write(cluster, "blog/probe.php", PROBE)
    deploy_all(cluster, BLOGS)
    install_blogs(cluster)


def install_blogs(cluster):
    peer = cluster.peers[0]
    for stack, port in BLOGS.items():
        # As in Docker, a volume at a path that the image lacks belongs to root.
        peer.kith("exec", stack + "-wordpress/0", "--", "chown", "www-data:", "/var/www/html/wp-content/uploads")
        wait("the installer of " + stack, lambda p=port: request(cluster, peer, p, "/wp-admin/install.php"), PATIENCE, 1)
        form = {"weblog_title": stack, "user_name": "admin", "admin_password": "test-password", "admin_password2": "test-password",
                "pw_weak": "on", "admin_email": "admin@example.com"}
        expect_in("the installation of " + stack, "Success!", request(cluster, peer, port, "/wp-admin/install.php?step=2", form, 120))
        request(cluster, peer, port, "/probe.php", {"mark": stack})


def own_data(cluster):
    """All four stacks answer on every host with their own data, and both replicas of WordPress have the upload."""
    all_work(cluster)
    for stack in BLOGS:
        for slot in (0, 1):
            words = ["exec", "%s-wordpress/%d" % (stack, slot), "--", "cat", "/var/www/html/wp-content/uploads/mark"]
            expect("the upload in replica %d" % slot, cluster.peers[0].kith(*words), stack)


def unpublished_ports(cluster):
    """Ports that are not published do not answer from outside."""
    for peer in cluster.peers:
        for port in (80, 3306, 5432, 6379):
            expect("port %d of %s" % (port, peer.name), cluster.get(cluster.outside, peer.addr, port), "Connection refused")


def drain(cluster):
    """A drain moves the databases of a host with their data."""
    peer = host_of(cluster, "shop_db")
    peer.kith("drain", peer.name, "--wait", "--timeout", "5m", timeout=330)
    expect("volumes on the drained host", [v["name"] for v in peer.ask("volumes") if v["host"] == peer.name], [])
    all_work(cluster)
    peer.kith("undrain", peer.name)


def partition(cluster):
    """All stacks work after the host of a database was cut off for 12 s."""
    cluster.hosts.split([host_of(cluster, "shop_db").number])
    time.sleep(12)
    cluster.hosts.join()
    cluster.wait_alive(PATIENCE)
    all_work(cluster)


def host_dies_and_returns(cluster):
    """All stacks work after the host of a database died and returned."""
    peer = host_of(cluster, "blog_db")
    power_off(cluster, peer)
    cluster.wait_alive(PATIENCE)
    time.sleep(10)  # long enough for failovers to begin
    peer.start()
    cluster.wait_alive(PATIENCE)
    all_work(cluster)


def all_hosts_restart(cluster):
    """All stacks work after all hosts lost their power."""
    for peer in cluster.peers:
        power_off(cluster, peer)
    cluster.start()
    cluster.wait_alive(PATIENCE)
    all_work(cluster)


def changed_code(cluster):
    """A deploy with changed code changes that stack alone, and keeps its data."""
    write(cluster, "shop/app/app.py", APP % 2)
    deploy(cluster, "shop")
    eventually("the versions", cluster.peers,
               lambda peer: [json.loads(request(cluster, peer, port))["version"] for port in SHOPS.values()], [2, 1])
    all_work(cluster)


def wrong_deploy(cluster, variable, reason):
    write_env(cluster, "shop", variable + "\n")
    done = deploy(cluster, "shop", check=False)
    write_env(cluster, "shop")
    expect("the exit status with " + variable, done.returncode, 1)
    if reason not in done.stdout + done.stderr:
        raise Failed("the deploy with %s does not mention %s: %s" % (variable, reason, done.stderr))


def wrong_image(cluster):
    """A deploy with an image that does not exist, or that lacks the program, fails while the old version keeps serving."""
    with always_answering(cluster, "shop"):
        wrong_deploy(cluster, "WEB_TAG=absent", "absent")
        wrong_deploy(cluster, "WEB_TAG=base", "gunicorn")
    all_work(cluster)


def wrong_command(cluster):
    """A deploy with a command that crashes fails while the old version keeps serving."""
    with always_answering(cluster, "shop"):
        wrong_deploy(cluster, "MODULE=absent", "No module named")
    deploy(cluster, "shop")
    all_work(cluster)


def wrong_image_with_volume(cluster):
    """A wrong image with a VOLUME stops the old instance first, and the old version serves again soon after the deploy has failed."""
    wrong_deploy(cluster, "WEB_TAG=redis", "web")
    wait("the old version", lambda: has_its_data(cluster, cluster.peers[0], "shop"), 30, 1)
    all_work(cluster)


def main():
    images = app_images.layout()
    with NetworkedCluster(3) as cluster:
        cluster.images = images
        cluster.start()
        cluster.wait_alive(60)
        status = story(*on(cluster, shops, blogs, own_data, unpublished_ports, drain, partition, host_dies_and_returns, all_hosts_restart,
                           changed_code, wrong_image, wrong_command, wrong_image_with_volume))
        for peer in cluster.peers:
            power_off(cluster, peer)
        if status:
            cluster.show_logs()
        return status


if __name__ == "__main__":
    finish(main)
