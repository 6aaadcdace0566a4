#ifndef KITH_BUS_NAMES_H
#define KITH_BUS_NAMES_H
/* The streams, subjects and headers that Kith reserves on the message bus. */

#define BUS_WORKERS "workers"
#define BUS_DEAD    "DEAD" /* the stream of dead letters: dead.STREAM.CONSUMER.SUBJECT */

#define BUS_DEAD_ADVISORY "$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES." /* STREAM.CONSUMER follow */

#define BUS_TOPICS "kith-topics" /* the service that joins topics with subjects */
#define BUS_LATER  "KITH-LATER"  /* the stream of messages that come later: later.SUBJECT */

#define BUS_PARKED "kith-grow" /* before the only subject of a stream that is being saved to grow */
#define BUS_CLOSED "_CLOSED."  /* before each subject of a queue that takes no messages for now */

/* Behind QUEUE@CLUSTER: the copy of a queue that this cluster stands by for. */
#define BUS_STANDBY "_standby"

#endif
