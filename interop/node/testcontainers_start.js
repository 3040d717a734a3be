// Prints, as JSON, what Testcontainers for Node gives a container engine to start Kafka. No engine is contacted.
// Arguments: PACKAGE_DIRECTORY IMAGE PUBLISHED_PORT HOST_NAME [OPTIONS_OF_THE_SASL_LISTENER]
"use strict";

const [library, image, published, hostname, options] = process.argv.slice(2);
const { KafkaContainer } = require(library);

async function main() {
  const kafka = new KafkaContainer(image);
  const secure = options && JSON.parse(options);
  if (secure) kafka.withSaslSslListener(secure);
  await kafka.beforeContainerCreated();
  const port = secure ? secure.port : kafka.exposedPorts[0];
  const { target, content } = await new Promise((resolve, reject) => {
    const container = {
      getHost: () => "localhost",
      getMappedPort: (/** @type {number} */ inner) => (inner === port ? published : inner),
      // The promise stays pending, because the library's next step looks for an engine.
      copyContentToContainer: (/** @type {object[]} */ files) => new Promise(() => resolve(files[0])),
    };
    kafka.containerStarted(container, { hostname }).catch(reject);
  });
  console.log(JSON.stringify({
    environment: kafka.environment,
    command: [...kafka.createOpts.Entrypoint, ...kafka.createOpts.Cmd],
    files: { [target]: content },
    port,
    exposed: kafka.exposedPorts,
  }));
}

main();
