// Words of the page of an address.
import { defineMessages, formatNumber, plural } from '@/i18n/messages';

export const addressMessages = defineMessages({
  en: {
    description: 'All that this address registers and uses, in all namespaces that you may read.',
    quarantineAll: 'Quarantine all',
    endQuarantine: 'End quarantine',
    endQuarantines: (count: number) => `End ${plural(count, 'quarantine')}`,
    quarantineEnded: 'The quarantine has ended.',
    registers: 'Registers',
    moreGone: (count: number) => `${formatNumber(count)} more are gone. The timeline has them.`,
    subscribes: 'Subscribes to',
    listens: 'Listens to',
    configuration: 'Configuration',
    nothing: {
      instances: 'no instance',
      subscriptions: 'no subscription',
      listeners: 'no configuration',
      connections: 'no connection',
    },
    hasNothing: (parts: string[]) => `This address has ${parts.join(', ')}.`,
    connections: 'Connections',
  },
  zh: {
    description: '此地址注册和使用的全部内容，涵盖你有权查看的所有命名空间。',
    quarantineAll: '全部隔离',
    endQuarantine: '解除隔离',
    endQuarantines: (count) => `解除 ${formatNumber(count)} 项隔离`,
    quarantineEnded: '隔离已解除。',
    registers: '注册的实例',
    moreGone: (count) => `另有 ${formatNumber(count)} 个实例已消失，详见时间线。`,
    subscribes: '订阅的服务',
    listens: '监听的配置',
    configuration: '配置',
    nothing: {
      instances: '没有已注册的实例',
      subscriptions: '没有订阅',
      listeners: '没有监听',
      connections: '没有连接',
    },
    hasNothing: (parts) => `此地址${parts.join('、')}。`,
    connections: '连接',
  },
});
