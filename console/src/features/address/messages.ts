// Words of the page of an address.
import { defineMessages, formatNumber } from '@/i18n/messages';

export const addressMessages = defineMessages({
  en: {
    description: 'All that this address registers and uses, in all namespaces that you may read.',
    quarantineAll: 'Quarantine all',
    registers: 'Registers',
    noInstance: 'No instance is registered at this address',
    moreGone: (count: number) => `${formatNumber(count)} more are gone. The timeline has them.`,
    subscribes: 'Subscribes to',
    noSubscription: 'No subscription',
    listens: 'Listens to',
    configuration: 'Configuration',
    noListener: 'No configuration',
    connections: 'Connections',
    noConnection: 'No connection',
  },
  zh: {
    description: '此地址注册和使用的全部内容，涵盖你有权查看的所有命名空间。',
    quarantineAll: '全部隔离',
    registers: '注册的实例',
    noInstance: '此地址没有已注册的实例',
    moreGone: (count) => `另有 ${formatNumber(count)} 个实例已消失，详见时间线。`,
    subscribes: '订阅的服务',
    noSubscription: '没有订阅',
    listens: '监听的配置',
    configuration: '配置',
    noListener: '没有监听',
    connections: '连接',
    noConnection: '没有连接',
  },
});
