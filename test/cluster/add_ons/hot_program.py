"""hot_program.c in Python: three quarters of its time in hot_function(). With ROUNDS it times so many for each line that it reads."""
import signal
import sys
import threading
import time


def hot_function():
    total = 0
    for i in range(60000):
        total += i * i


class Größe:
    def warm(self):
        total = 0
        for i in range(20000):
            total += i * i


def one_round():
    hot_function()
    Größe().warm()


def doze():
    time.sleep(300)


signal.alarm(300)
threading.Thread(target=doze, daemon=True).start()
while len(sys.argv) > 1 and sys.stdin.readline():
    ran, began = time.thread_time(), time.monotonic()
    for _ in range(int(sys.argv[1])):
        one_round()
    print(time.thread_time() - ran, time.monotonic() - began, flush=True)
while len(sys.argv) == 1:
    one_round()
