// Words about clients and their subscriptions.
import { defineMessages, formatNumber, plural } from '@/i18n/messages';

export const clientMessages = defineMessages({
  en: {
    title: 'Clients',
    filter: 'Address, application or SDK',

    application: 'Application',
    sdk: 'SDK',
    registers: 'Registers',
    subscribes: 'Subscribes',
    listens: 'Listens',
    connected: 'Connected',
    transports: { grpc: 'gRPC', udp: 'UDP', longPoll: 'long poll' },
    noClient: 'No client is connected',
    noClientHint: 'Instances that send heartbeats over HTTP have no connection. Find them under their service.',
    subscribers: 'Subscribers',
    pushStates: { current: 'Current', waiting: 'Waiting', sent: 'Sent', failing: 'Failing' },
    lastPush: 'Last push',
    acknowledged: (ms: string) => `acknowledged in ${ms} ms`,
    failures: (count: number) => plural(count, 'failure'),
    noPush: 'none yet',
    noSubscriber: 'Nobody subscribes to this service',
    noSubscriberHint: 'Clients that only poll the list over HTTP are not known here.',
    delivered: (current: number, all: number) =>
      `${formatNumber(current)} of ${plural(all, 'subscriber')} ${all === 1 ? 'has' : 'have'} the current list`,
    deliveredHint: 'They have acknowledged it. Calls that are under way may still arrive.',
  },
  zh: {
    title: '客户端',
    filter: '地址、应用名或 SDK',

    application: '应用名',
    sdk: '客户端版本',
    registers: '注册',
    subscribes: '订阅',
    listens: '监听',
    connected: '连接时间',
    transports: { grpc: 'gRPC', udp: 'UDP', longPoll: '长轮询' },
    noClient: '没有已连接的客户端',
    noClientHint: '通过 HTTP 发送心跳的实例没有长连接，请在其服务下查看。',
    subscribers: '订阅者',
    pushStates: { current: '已同步', waiting: '待推送', sent: '待确认', failing: '推送失败' },
    lastPush: '最近推送',
    acknowledged: (ms) => `${ms} 毫秒内确认`,
    failures: (count) => `失败 ${formatNumber(count)} 次`,
    noPush: '暂无',
    noSubscriber: '此服务没有订阅者',
    noSubscriberHint: '仅通过 HTTP 轮询列表的客户端不在此列。',
    delivered: (current, all) => `${formatNumber(all)} 个订阅者中 ${formatNumber(current)} 个已收到最新列表`,
    deliveredHint: '它们已确认收到；已发出的调用仍可能到达。',
  },
});
