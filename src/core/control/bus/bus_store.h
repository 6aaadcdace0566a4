#ifndef KITH_CONTROL_BUS_STORE_H
#define KITH_CONTROL_BUS_STORE_H
/*
 * The shell script that maintains the store of a message bus server. It is one of the service's files, so users can
 * read and change it.
 *
 *   sh store.sh prepare DIR   before the server starts; fails while the disk is full
 *   sh store.sh keep DIR      its liveness check; fails once the server has abandoned its store
 *
 * A 2.9 server that cannot write deletes its copy of the catalogue (the Raft log of streams and consumers), and expects
 * to get it back from the others. When all disks fill up together, no copy is left: the messages still exist, but no
 * server finds them. So the script keeps hard links to the catalogue's files outside its directory, and restores them
 * before the next start.
 */
#define BUS_STORE_FILE "store.sh"

/* Snapshots constantly get new names, so their whole directory is kept outside, behind a symbolic link. The other
 * files are modified in place, so hard links stay current; a new file appears at each start and with each MiB of
 * log. The server deletes peers.idx first, so a file that was linked while peers.idx still exists is intact. */
#define BUS_STORE_SCRIPT                                                                           \
    "store=$2 kept=$2/kept live=$2/jetstream/'$SYS'/_js_/_meta_\n"                                 \
    "\n"                                                                                           \
    "is_whole() { [ -e \"$live/peers.idx\" ]; }\n"                                                 \
    "\n"                                                                                           \
    "# A server whose disk is full deletes its list of streams. This keeps second names of it.\n"  \
    "keep() {\n"                                                                                   \
    "  if ! is_whole; then\n"                                                                      \
    "    [ -e \"$kept/peers.idx\" ] || return 0\n"                                                 \
    "    echo 'the server has given up its store: is the disk full?'\n"                            \
    "    return 1\n"                                                                               \
    "  fi\n"                                                                                       \
    "  cd \"$live\" || return\n"                                                                   \
    "  for f in msgs/* tav.idx peers.idx; do\n"                                                    \
    "    [ \"$f\" -ef \"$kept/$f\" ] ||\n"                                                         \
    "      { ln -f \"$f\" \"$kept/new\" && is_whole && mv -f \"$kept/new\" \"$kept/$f\"; }\n"      \
    "  done 2>/dev/null\n"                                                                         \
    "  cd \"$kept\" || return\n"                                                                   \
    "  for f in msgs/*; do\n"                                                                      \
    "    [ -e \"$live/$f\" ] || ! is_whole || rm -f \"$f\"\n"                                      \
    "  done\n"                                                                                     \
    "}\n"                                                                                          \
    "\n"                                                                                           \
    "bring_back() {\n"                                                                             \
    "  rm -rf \"$live\" && mkdir -p \"$live\" \"$kept/msgs\" \"$kept/snapshots\" &&\n"             \
    "    cp -al \"$kept/msgs\" \"$live\" && ln -sr \"$kept/snapshots\" \"$live\" || return\n"      \
    "  for f in tav.idx peers.idx; do\n"                                                           \
    "    [ ! -e \"$kept/$f\" ] || ln \"$kept/$f\" \"$live\" || return\n"                           \
    "  done\n"                                                                                     \
    "}\n"                                                                                          \
    "\n"                                                                                           \
    "# What a power cut takes of this is found again, and syncs would slow dead letters down.\n"   \
    "spare_advisories() {\n"                                                                       \
    "  s=$store/jetstream/APP/streams/" BUS_ADVISORIES "\n"                                        \
    "  [ -d \"$s\" ] || { mkdir -p \"$s\" && chattr -SD \"$s\"; } 2>/dev/null || true\n"           \
    "}\n"                                                                                          \
    "\n"                                                                                           \
    "prepare() {\n"                                                                                \
    "  if [ $(($(stat -f -c '%a * %S' \"$(dirname \"$store\")\"))) -lt $((16 << 20)) ]; then\n"    \
    "    echo \"the disk of $store is full: the server starts once 16 MiB are free\"\n"            \
    "    return 1\n"                                                                               \
    "  fi\n"                                                                                       \
    "  mkdir -p \"$store\" || return\n"                                                            \
    "  chattr +SD \"$store\" || echo \"the file system of $store cannot write through:\" \\\n"     \
    "    'a power cut of all hosts may cost the messages of the last two minutes'\n"               \
    "  if grep -q '^cluster' nats.conf; then is_whole || bring_back; else spare_advisories; fi\n"  \
    "}\n"                                                                                          \
    "\n"                                                                                           \
    "\"$1\"\n"

#endif
