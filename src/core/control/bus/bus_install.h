#ifndef KITH_CONTROL_BUS_INSTALL_H
#define KITH_CONTROL_BUS_INSTALL_H
/*
 * The shell script with which a server of the message bus finds its program on a host that nobody has prepared:
 *
 *   sh -c SCRIPT sh DATA-DIRECTORY SERVERS COMMAND...
 *
 * It links DATA-DIRECTORY/BUS_PROGRAM to the host's nats-server. If there is none, or one that can lose messages, it
 * downloads Debian's as the service's user. Only a single server may fall back to an old one. Then it runs COMMAND.
 */
#define BUS_PROGRAM "nats-server"

#define BUS_INSTALL_SCRIPT                                                                         \
    "data=$1 servers=$2 own=$1/downloaded/nats-server\n"                                           \
    "shift 2\n"                                                                                    \
    "PATH=$PATH:/usr/share/kith\n"                                                                 \
    "found=$(command -v nats-server) && version=$(\"$found\" --version) || found=\n"               \
    "case $found:$version in\n"                                                                    \
    "  :* | *v2.[0-9].* | *v2.10.*)\n"                                                             \
    "    if [ -x \"$own\" ] || get-nats-server \"$data/downloaded\"; then\n"                       \
    "      found=$own\n"                                                                           \
    "    elif [ -z \"$found\" ] || [ \"$servers\" != 1 ]; then\n"                                  \
    "      echo 'this host needs nats-server 2.11 or later in /usr/local/bin' >&2\n"               \
    "      exit 1\n"                                                                               \
    "    fi\n"                                                                                     \
    "esac\n"                                                                                       \
    "ln -sfn \"$found\" \"$data/" BUS_PROGRAM "\" && exec \"$@\"\n"

#endif
