// Ordinary mistakes, refused by a real node, and translated by their codes as the console does it.
import type { Schema } from '../../src/api/client';
import { refusalText } from '../../src/i18n/error-details';
import { Configurations, ORDERS, YAML } from '../configurations/support';
import type { Cluster } from '../harness/cluster';
import { expect } from '../harness/fixtures';
import { test } from '../harness/with-keys';

/** A call such as `PUT guard?name=a`, its body, and what the user reads. */
type Mistake = [call: string, body: object | undefined, chinese: string];

const LONG = 'x'.repeat(300);
const PUBLISHED = 'public/DEFAULT_GROUP/orders.yaml';
const NEW = { content: 'a: 1', baseVersion: '0' };
const INSTANCE = { ip: '127.0.0.1', port: 1 };
const HOOK = { url: 'http://127.0.0.1:1/hook' };
const OVERRIDE = '紧急情况下，管理员可以跳过规则';
const NO_LISTENERS = '没有监听者，无法观察任何批次，请直接全量发布';

// biome-ignore format: one mistake in each line
const OF_ADMINISTRATORS: Mistake[] = [
  ['POST namespace?namespace=shop', {}, '命名空间 shop 已存在'],
  ['POST namespace?namespace=my shop', {}, '命名空间：含有不允许的字符，只能使用 A-Z a-z 0-9 - _'],
  ['POST namespace?namespace=a', { name: ' ' }, '名称：不能为空'],
  ['POST namespace?namespace=a', { description: LONG }, '描述：最多 256 个字符'],
  ['DELETE namespace?namespace=shop', undefined, '命名空间仍在使用，请先删除其中的 1 个服务和 0 个配置'],
  ['DELETE namespace?namespace=public', undefined, '默认命名空间不能修改或删除'],
  ['PUT drain?namespace=shop', { duration: '0s' }, '时长：应在 1s 到 365d 之间'],
  ['PUT drain?namespace=shop', { duration: '2 hours' }, '时长：格式有误，示例：90s, 10m, 2h, 7d'],

  ['POST service?namespace=shop&name=stock', {}, '服务 shop/DEFAULT_GROUP/stock 已存在'],
  ['POST service?name=库存', {}, '名称：不能以 @ 开头，也不能含有 @@、空格、控制字符或汉字'],
  ['POST service?name=a&group=my group', {}, '分组：含有不允许的字符，只能使用 A-Z a-z 0-9 - _ . :'],
  ['POST service?name=a', { protectThreshold: 50 }, '保护阈值：应在 0 到 1 之间'],
  ['PATCH service?name=typo', { protectThreshold: 1 }, '服务 public/DEFAULT_GROUP/typo 不存在'],
  ['DELETE service?namespace=shop&name=stock', undefined, '该服务仍有实例'],
  ['PUT service/check?namespace=shop&name=stock', { kind: 'http', expectedStatus: 20 }, '预期状态码：应在 100 到 599 之间'],
  ['POST instance?name=a', { ...INSTANCE, ip: 'http://a' }, 'IP 地址：“http://a”不是有效的地址'],
  ['POST instance?name=a', { ...INSTANCE, port: 80800 }, '端口：格式有误，或超出了取值范围'],
  ['POST instance?name=a', { ...INSTANCE, weight: -1 }, '权重：应在 0 到 10000 之间'],
  ['POST instance?name=a', { port: 1 }, 'IP 地址：不能为空'],
  ['DELETE instance?name=a&ip=127.0.0.1&port=http', undefined, '端口：格式有误，或超出了取值范围'],
  ['PATCH instances?ip=127.0.0.1', { action: 'disable', reason: 'a\nb' }, '原因：只能有一行，且不含控制字符'],
  ['PATCH instances?ip=127.0.0.1', { action: 'disable', reason: LONG }, '原因：超出了限制 reason_bytes，最多为 256 字节'],
  ['PATCH instances?ip=127.0.0.1', { action: 'metadata', metadata: { b: LONG.repeat(3) } }, '元数据的所有键和值合计最多 1024 个字符'],
  ['PUT switch?name=pushEnabled', { value: 'flase' }, '值：格式有误，示例：true, false'],
  ['PUT switch?name=clientBeatInterval', { value: '5' }, '值：应在 100 到 14999 之间'],
  ['PUT guard?namespace=shop', { keepFor: '5m' }, '保留时长：应在 0 到 1m 之间'],

  ['PUT configuration?name=my orders.yaml', NEW, '名称：含有不允许的字符，只能使用 A-Z a-z 0-9 - _ . :'],
  ['PUT configuration?name=a.yaml', { ...NEW, content: ' ' }, '内容：不能为空'],
  ['PUT configuration?name=a.yaml', { ...NEW, content: `a: 1\nb: \${rollcall.secret.db.1}` }, '第 2 行有误：public/DEFAULT_GROUP/a.yaml 没有机密 db.1'],
  ['PUT configuration?name=a.yaml', { ...NEW, description: LONG }, '描述：最多 128 个字符'],
  ['PUT configuration?name=a.yaml', { ...NEW, tags: ['a,b'] }, '标签：每一项都不能为空，也不能含有逗号'],
  ['PUT configuration?name=a.yaml', { ...NEW, tags: [...'abcdef'] }, '标签：最多 5 项'],
  ['PUT configuration?name=orders.yaml', NEW, `${PUBLISHED} 已被他人发布了新版本`],
  ['PUT configuration?name=cipher-a', NEW, '该配置已加密，只有持有密钥的客户端才能发布内容'],
  ['POST changes', { items: [{ ...NEW, name: 'a.yaml' }, { ...NEW, name: ORDERS }] }, `未做任何变更：${PUBLISHED} 已被他人修改`],
  ['POST changes', { items: [{ ...NEW, name: 'a.yaml' }, { ...NEW, name: 'b.yaml', content: ' ' }] }, 'b.yaml：内容：不能为空'],
  ['POST configurations/import', NEW, '该文件不是 zip 文件，或已不完整'],
  ['DELETE proposal?name=orders.yaml&id=1', undefined, '该变更申请已关闭或已被替换，详情见配置的事件'],
  ['GET configuration?name=typo', undefined, '配置 public/DEFAULT_GROUP/typo 不存在'],
  ['PUT configuration/gray?name=orders.yaml', { ...NEW, ips: ['127.0.0'] }, 'IP 地址：“127.0.0”不是有效的地址'],
  ['PUT configuration/gray?name=orders.yaml', NEW, '灰度发布须指定 IP 地址或标签，且只能指定其一'],
  ['PUT configuration?name=a.yaml&group=REVIEWED', NEW, `规则 public:REVIEWED:config/* 要求此变更经过审批。请提交变更申请。${OVERRIDE}`],
  ['PUT rule?pattern=shop', { review: true }, '匹配模式：格式有误，示例：prod:*, prod:DEFAULT_GROUP:config/orders*'],
  ['PUT rule?pattern=shop:*', {}, '规则至少应要求审批或分批发布之一'],
  ['POST secret?name=orders.yaml&secret=DB', { value: 'a' }, '机密名称应以字母开头，由 1 到 63 个 a-z、0-9 或 - 组成'],
  ['POST secret?name=orders.yaml&secret=db', { value: 'a\nb\u0001' }, '该值含有控制字符，或含有会被应用视为占位符的 ${：请换一个值，或自行转义并勾选“原样使用”'],

  ['POST rollout/preview?name=orders.yaml', { steps: ['50%', '10%'] }, '批次须递增，且数量在比例之前，但 10% 排在 50% 之后'],
  ['POST rollout/preview?name=orders.yaml', { steps: ['150%'] }, '批次：应在 1 到 100% 之间'],
  ['POST rollout/preview?name=orders.yaml', { steps: ['half'] }, '批次：格式有误，示例：3, 10%'],
  ['POST rollout/preview?name=orders.yaml', { wait: '2d' }, '观察时长：应在 1s 到 1d 之间'],
  ['POST rollout/preview?name=orders.yaml', { healthPath: 'health' }, '健康检查路径：格式有误，示例：/actuator/health'],
  ['POST rollout/preview?name=orders.yaml', { healthPort: 81 }, '健康检查端口须与健康检查路径一起设置'],
  ['POST rollout/preview?name=orders.yaml', { checkUrl: 'http://a:b@127.0.0.1/' }, '检查 URL：应为 http 或 https 的 URL，最多 1024 字节，且不含用户名和密码'],
  ['POST rollout?name=new.yaml', NEW, NO_LISTENERS],

  ['POST user?name=nacos', { password: 'long enough' }, '用户 nacos 已存在'],
  ['POST user?name=a b', { password: 'long enough' }, '名称：长度应为 1 到 128 字节，且不含空格、逗号和控制字符'],
  ['POST user?name=a', { password: LONG }, '密码：长度应为 1 到 72 字节'],
  ['DELETE user?name=nacos', undefined, '这是最后一个管理员，请先把 ROLE_ADMIN 授予其他用户'],
  ['DELETE user?name=typo', undefined, '用户 typo 不存在'],
  ['POST permission?role=a&resource=dev&action=r', undefined, '资源：格式有误，示例：prod:*:*, prod:DEFAULT_GROUP:naming/orders, prod:*:config/orders*'],
  ['POST token?name=a', { roles: [] }, '角色：不能为空'],
  ['POST token?name=a', { roles: ['a'], networks: ['10.0.0'] }, '网段：格式有误，示例：10.0.0.1, 10.0.0.0/8'],
  ['POST token?name=reader', { roles: ['a'] }, '令牌 reader 已存在'],
  ['POST session/token', { username: 'nacos', password: 'wrong' }, '用户名或密码错误'],
  ['PUT session/password?name=nacos', { currentPassword: 'wrong', newPassword: 'new' }, '当前密码不正确'],
  ['POST webhook?name=my hook', HOOK, '名称：含有不允许的字符，只能使用 A-Z a-z 0-9 - _ .'],
  ['POST webhook?name=a', { url: 'example.org' }, 'URL：格式有误，示例：https://example.org/hook'],
  ['PUT node/log', { level: 'debug', module: 'a b' }, '模块：格式有误，示例：rollcall_peer, rollcall_app'],
];

const OF_READERS: Mistake[] = [
  ['PUT configuration?name=a.yaml', NEW, '此操作需要 public:DEFAULT_GROUP:config/a.yaml 的写权限'],
  ['GET service?namespace=shop&name=stock', undefined, '此操作需要 shop:DEFAULT_GROUP:naming/stock 的读权限'],
  ['POST user?name=a', { password: 'long enough' }, '此操作需要角色 ROLE_ADMIN'],
];

function send(cluster: Cluster, call: string, body?: object, token?: string): Promise<Response> {
  const [, method = '', path = '', query] = /^(\w+) ([^?]+)\??(.*)$/.exec(call) ?? [];
  return cluster.request(method, path, { query: Object.fromEntries(new URLSearchParams(query)), body, token });
}

/** Returns the token of an account that may only read the namespace `public`. */
async function prepare(cluster: Cluster): Promise<string> {
  await new Configurations(cluster, 'public').publish(YAML);
  await cluster.api('POST', 'namespace', { query: { namespace: 'shop' }, body: {} });
  await cluster.api('POST', 'instance', {
    query: { namespace: 'shop', name: 'stock' },
    body: { ...INSTANCE, metadata: { a: LONG } },
  });
  await cluster.api('PUT', 'rule', { query: { pattern: 'public:REVIEWED:config/*' }, body: { review: true } });
  await cluster.api('POST', 'permission', { query: { role: 'reader', resource: 'public:*:*', action: 'r' } });
  const request = { query: { name: 'reader' }, body: { roles: ['reader'] } };
  return (await cluster.api<Schema['CreatedToken']>('POST', 'token', request)).token;
}

test('ordinary mistakes are refused in Chinese', async ({ cluster }) => {
  const reader = await prepare(cluster);
  const all: [Mistake[], string | undefined][] = [
    [OF_ADMINISTRATORS, undefined],
    [OF_READERS, reader],
    [[['GET users', undefined, '请先登录']], ''],
    [[['GET users', undefined, '令牌或会话无效']], 'typo'],
  ];
  for (const [mistakes, token] of all) {
    for (const [call, body, chinese] of mistakes) {
      const error: Schema['ApiError'] = await (await send(cluster, call, body, token)).json();
      // Without the English words, so that only the code can give the translation.
      expect.soft(refusalText({ ...error, message: '' }, 'zh'), `${call}: ${error.message}`).toBe(chinese);
    }
  }
});

test('the refusals within a preview and a copy are in Chinese', async ({ cluster }) => {
  await prepare(cluster);
  const request = { query: { name: 'new.yaml' }, body: NEW };
  const preview = await cluster.api<Schema['RolloutPreview']>('POST', 'rollout/check', request);
  expect(refusalText({ message: '', detail: preview.detail }, 'zh')).toBe(NO_LISTENERS);

  const items = ['REVIEWED', 'my group', 'FREE'].map((group) => ({ from: { name: ORDERS }, group }));
  const report = await cluster.api<Schema['TransferReport']>('POST', 'configurations/clone', { body: { items } });
  expect(report.items.map(({ detail }) => refusalText({ message: '', detail }, 'zh'))).toEqual([
    `规则 public:REVIEWED:config/* 要求此变更经过审批。请提交变更申请。${OVERRIDE}`,
    '含有不允许的字符，只能使用 A-Z a-z 0-9 - _ . :',
    undefined,
  ]);
});
