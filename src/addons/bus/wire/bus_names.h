#ifndef KITH_BUS_NAMES_H
#define KITH_BUS_NAMES_H
/* The streams, subjects and headers that Kith reserves on the message bus. */

#define BUS_WORKERS "workers"
#define BUS_DEAD    "DEAD" /* the stream of dead letters: dead.STREAM.CONSUMER.SUBJECT */

#define BUS_DEAD_ADVISORY "$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES." /* STREAM.CONSUMER follow */

#define BUS_TOPICS "kith-topics" /* the service that joins topics with subjects */
#define BUS_LATER  "KITH-LATER"  /* The stream of delayed messages: later.SUBJECT. */

#define BUS_RESULTS "KITH-RESULTS-" /* Prefix of the stream with the results of one stack. */
#define BUS_RESULT  "_RESULT."      /* The subject prefix of those streams. */
#define BUS_CALLS   "KITH-CALLS"    /* The queue of asynchronous calls. */
#define BUS_CALL    "_CALL"         /* Its subject. */

#define BUS_PARKED "kith-grow" /* Subject prefix of a stream that `kith bus grow` is saving. */
#define BUS_CLOSED "_CLOSED."  /* Subject prefix of a queue that is closed to publishers. */

/* Suffix of QUEUE@CLUSTER for the standby copy of a realm's queue. */
#define BUS_STANDBY "_standby"

#endif
