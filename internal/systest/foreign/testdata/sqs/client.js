// node client.js send ENDPOINT QUEUE MESSAGES   sends a JSON list of messages with sqs-producer
// node client.js receive ENDPOINT QUEUE         writes one message to got.json, and deletes it with sqs-consumer
import { writeFileSync } from 'node:fs';
import { GetQueueUrlCommand, SQSClient } from '@aws-sdk/client-sqs';
import { Consumer } from 'sqs-consumer';
import { Producer } from 'sqs-producer';

const [command, endpoint, queue, messages] = process.argv.slice(2);
const sqs = new SQSClient({
  endpoint,
  useQueueUrlAsEndpoint: false,
  region: 'us-east-1',
  credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
});
const { QueueUrl: queueUrl } = await sqs.send(new GetQueueUrlCommand({ QueueName: queue }));

if (command === 'send') {
  await Producer.create({ sqs, queueUrl }).send(JSON.parse(messages));
} else {
  const consumer = Consumer.create({
    sqs,
    queueUrl,
    waitTimeSeconds: 1,
    messageAttributeNames: ['All'],
    handleMessage: async (message) => {
      // It reads the headers as docs/reference/sqs.md says.
      const attributes = {};
      for (const [name, { DataType, StringValue }] of Object.entries(message.MessageAttributes)) {
        if (DataType === 'String') attributes[name] = StringValue;
      }
      const headers = { ...Object.fromEntries(new URLSearchParams(attributes._seambus_more)), ...attributes };
      writeFileSync('got.json', JSON.stringify({ body: JSON.parse(message.Body), attributes, headers }));
      return message;
    },
  });
  consumer.on('message_processed', () => consumer.stop());
  for (const failure of ['error', 'processing_error']) {
    consumer.on(failure, (err) => {
      console.error(err);
      process.exit(1);
    });
  }
  consumer.start();
}
