// Reads server-sent events from a response. `EventSource` cannot send the header that the session needs.

export interface ServerSentEvent {
  type: string;
  id: string | undefined;
  data: string;
}

/** Returns a function that takes the text of a stream, in pieces of any size. */
export function eventParser(onEvent: (event: ServerSentEvent) => void): (text: string) => void {
  let pending = '';
  return (text) => {
    const blocks = (pending + text).split(/\r?\n\r?\n/);
    pending = blocks.pop() ?? '';
    for (const block of blocks) {
      const lines = block.split(/\r?\n/);
      const values = (field: string) =>
        lines
          .filter((line) => line.startsWith(`${field}:`))
          .map((line) => line.slice(field.length + 1).replace(/^ /, ''));
      const event = { type: values('event').at(-1), id: values('id').at(-1), data: values('data').join('\n') };
      if (event.type || event.id || event.data) onEvent({ ...event, type: event.type ?? 'message' });
    }
  };
}
