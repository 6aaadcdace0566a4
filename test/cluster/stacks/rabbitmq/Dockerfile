# Debian's RabbitMQ, arranged like the official image: the server drops its privileges, and the tools run as root with the same HOME.
FROM debian:bookworm-slim
RUN apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -qq -y --no-install-recommends rabbitmq-server amqp-tools \
    && apt-get clean && rm -rf /var/lib/apt/lists/* /var/lib/rabbitmq \
    && install -d -o rabbitmq -g rabbitmq -m 1777 /var/lib/rabbitmq
ENV PATH=/usr/lib/rabbitmq/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/var/lib/rabbitmq LANG=C.UTF-8 RABBITMQ_LOGS=-
VOLUME /var/lib/rabbitmq
CMD ["gosu", "rabbitmq", "rabbitmq-server"]
