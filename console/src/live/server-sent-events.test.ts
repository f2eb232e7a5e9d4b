import { expect, test } from 'vitest';
import { eventParser, type ServerSentEvent } from './server-sent-events';

test('events are the same wherever the stream is cut, and comments are none', () => {
  const stream = ': heartbeat\n\nid: 7\ndata: {"a":\ndata: "\u2028"}\n\nevent: reset\r\ndata:\r\n\r\nid: 8';
  for (let cut = 0; cut <= stream.length; cut++) {
    const events: ServerSentEvent[] = [];
    const take = eventParser((event) => events.push(event));
    take(stream.slice(0, cut));
    take(stream.slice(cut));
    expect(events).toEqual([
      { type: 'message', id: '7', data: '{"a":\n"\u2028"}' },
      { type: 'reset', id: undefined, data: '' },
    ]);
  }
});
