// A consume-transform-produce loop with kafkajs: see tests/interop/exactly_once.py for how this is run.
'use strict'

const { Kafka, logLevel } = require('kafkajs')

const TOPIC = process.env.TOPIC
const GROUP = `${TOPIC}-group`
const MOST_FAILURES = 20
const kafka = new Kafka({ clientId: 'interop', brokers: process.env.BOOTSTRAP.split(','), logLevel: logLevel.NOTHING })

async function transact(producer, batch) {
  const transaction = await producer.transaction()
  const messages = batch.messages.map(({ key, value }) => ({ key, value: value.toString().toUpperCase() }))
  await transaction.send({ topic: `${TOPIC}-out`, messages })
  const partitions = [{ partition: batch.partition, offset: String(Number(batch.lastOffset()) + 1) }]
  await transaction.sendOffsets({ consumerGroupId: GROUP, topics: [{ topic: TOPIC, partitions }] })
  await transaction.commit()
}

// Works until the first error, which it throws.
async function work() {
  const producer = kafka.producer({ transactionalId: `${TOPIC}-id`, idempotent: true, maxInFlightRequests: 1 })
  const consumer = kafka.consumer({
    groupId: GROUP, sessionTimeout: 6000, heartbeatInterval: 500, maxWaitTimeInMs: 500,
    retry: { restartOnFailure: async () => false },
  })
  try {
    await producer.connect()
    // The first transaction ends the predecessor's. kafkajs does not ask for stable offsets, so it precedes the consumer.
    await (await producer.transaction()).abort()
    await consumer.connect()
    await consumer.subscribe({ topics: [TOPIC], fromBeginning: true })
    await new Promise((_, reject) => {
      let failed = false
      const eachBatch = async ({ batch }) => {
        if (failed) return
        await transact(producer, batch).catch(error => {
          failed = true
          reject(error)
        })
      }
      consumer.on(consumer.events.CRASH, ({ payload }) => reject(payload.error))
      consumer.run({ autoCommit: false, eachBatch }).catch(reject)
    })
  } finally {
    await Promise.allSettled([consumer.disconnect(), producer.disconnect()])
  }
}

// kafkajs repeats no request to a transaction's coordinator, and a producer whose commit failed can do nothing more.
// So after an error a new producer and a new consumer begin at the committed offsets.
module.exports = async function transform() {
  for (let failures = 1; ; ++failures) {
    await work().catch(error => {
      if (failures === MOST_FAILURES) throw error
      console.error('beginning anew:', error.message)
    })
    await new Promise(resolve => setTimeout(resolve, 500))
  }
}
