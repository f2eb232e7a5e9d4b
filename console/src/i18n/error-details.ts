// The refusals of nodes in Chinese, by the code of their `detail`. A code without a translation does not compile.
import type { Schema } from '@/api/client';
import { byCode, type Translations } from './codes';
import { findingText } from './findings';
import type { Language } from './messages';

type Detail = Schema['ErrorDetail'];

/** An error, or an item of a response, with the English message of a node. */
export interface Refusal {
  message: string;
  field?: string | null | undefined;
  detail?: Detail | null | undefined;
  /** Of a set: the file that it is about. The English message names it. */
  file?: Schema['Name'] | null | undefined;
}

const KINDS: Record<Schema['ItemKind'], string> = {
  namespace: '命名空间',
  service: '服务',
  instance: '实例',
  override: '人工干预',
  configuration: '配置',
  version: '版本',
  grayRelease: '灰度版本',
  rollout: '分批发布',
  user: '用户',
  token: '令牌',
  permission: '权限',
  groupRole: '用户组角色',
  webhook: 'Webhook',
};

const OVERRIDE = '紧急情况下，管理员可以跳过规则';

/** These are about the value in `field`, so its name comes first. */
const OF_VALUES = {
  required: '不能为空',
  malformed: '格式有误，或超出了取值范围',
  form: ({ example }) => `格式有误，示例：${example}`,
  tooLong: ({ max }) => `最多 ${max} 个字符`,
  length: ({ min, max }) => `长度应为 ${min} 到 ${max} 个字符`,
  byteLength: ({ min, max }) => (min > 0 ? `长度应为 ${min} 到 ${max} 字节` : `最多 ${max} 字节`),
  tooMany: ({ max }) => `最多 ${max} 项`,
  outOfRange: ({ min, max }) => `应在 ${min} 到 ${max} 之间`,
  characters: ({ allowed }) => `含有不允许的字符${allowed ? `，只能使用 ${allowed}` : ''}`,
  serviceName: '不能以 @ 开头，也不能含有 @@、空格、控制字符或汉字',
  accountName: '长度应为 1 到 128 字节，且不含空格、逗号和控制字符',
  oneLine: '只能有一行，且不含控制字符',
  listItem: '每一项都不能为空，也不能含有逗号',
  address: ({ value }) => `“${value}”不是有效的地址`,
  aboveLimit: ({ limit, max, unit }) => `超出了限制 ${limit}，最多为 ${max}${unit === 'bytes' ? ' 字节' : ''}`,
  plainUrl: '应为 http 或 https 的 URL，最多 1024 字节，且不含用户名和密码',
} satisfies Partial<Translations<Detail>>;

const CHINESE: Translations<Detail> = {
  ...OF_VALUES,
  metadataTooLong: ({ max }) => `元数据的所有键和值合计最多 ${max} 个字符`,
  secretName: '机密名称应以字母开头，由 1 到 63 个 a-z、0-9 或 - 组成',
  content: ({ line, finding, cause }) => `第 ${line} 行有误：${findingText(cause, 'zh') ?? finding}`,
  invalidContent: ({ line, finding, cause }) =>
    `第 ${line} 行有误：${findingText(cause, 'zh') ?? finding}。应用无法读取此内容，下次启动时可能失败`,
  misspeltReference: ({ line }) => `第 ${line} 行像是对机密的引用，但格式有误，应用收到的将是这段文本，而不是值`,
  cutOffListeners: ({ count, listeners, resource }) =>
    `${count} 个监听者将无法再获取此配置${listeners.length > 0 ? `（${listeners.join('、')}）` : ''}，它们需要具备 ${resource} 读权限的机器令牌`,
  clearText: '该配置已加密，而新内容没有密钥：它会以明文保存，或无法解密',
  reusedNamespace: '已删除的同 ID 命名空间留有权限、历史或提案，新命名空间会继承它们',
  withdrawnContent: '上一次分批发布已撤回此内容，再次发布会影响下一个进程',

  signInRequired: '请先登录',
  wrongLogin: '用户名或密码错误',
  wrongPassword: '当前密码不正确',
  loginDelayed: '密码错误次数过多，请稍后再试',
  tokenInvalid: '令牌或会话无效',
  tokenExpired: '令牌或会话已过期',
  tokenRevoked: '令牌或会话已被吊销',
  tokenNetwork: '此令牌不能从当前地址使用',
  accountClosed: '用户或令牌已被锁定、已到期或已删除',
  needsRole: ({ role }) => `此操作需要角色 ${role}`,
  needsRead: ({ resource }) => `此操作需要 ${resource} 的读权限`,
  needsWrite: ({ resource }) => `此操作需要 ${resource} 的写权限`,
  notWritable: '没有该配置的写权限',
  needsOperatorToken: '此操作需要管理员的令牌，或节点 operator.token 文件中的运维令牌',
  lastAdministrator: '这是最后一个管理员，请先把 ROLE_ADMIN 授予其他用户',

  missing: ({ kind, name }) => `${KINDS[kind] ?? ''} ${name} 不存在`,
  exists: ({ kind, name }) => `${KINDS[kind] ?? ''} ${name} 已存在`,
  publishedMeanwhile: ({ name }) => `${name} 已被他人发布了新版本`,
  filesChanged: ({ names }) => `未做任何变更：${names.join('、')} 已被他人修改`,
  needsAllFiles: '此操作需要其中所有文件的读写权限，而你无权读取部分文件',
  defaultNamespace: '默认命名空间不能修改或删除',
  namespaceInUse: (it) => `命名空间仍在使用，请先删除其中的 ${it.services} 个服务和 ${it.configurations} 个配置`,
  namespaceHasArtifacts: '命名空间仍在使用，请先删除其中的 Prompt 和 Skill',
  namespaceHasSecrets: ({ versions }) => `命名空间中仍有机密，请先销毁其 ${versions} 个版本`,
  namespaceInFallback: ({ rule }) => `兜底规则 ${rule} 引用了该命名空间，请先修改或删除这条规则`,
  serviceHasInstances: '该服务仍有实例',
  onlyEphemeral: '该服务只接受临时实例',
  instanceRegistered: ({ address }) => `${address} 由运行中的程序注册，请停止该程序，或隔离该实例`,
  noOtherMember: '没有其他节点可以接收该节点的客户端',
  noLeader: '存储暂时没有 Leader 或未及时响应，请重试',
  grayAudience: '灰度发布须指定 IP 地址或标签，且只能指定其一',
  blankContent: '内容不能为空',
  encrypted: '该配置已加密，只有持有密钥的客户端才能发布内容',
  noZip: '该文件不是 zip 文件，或已不完整',
  emptyZip: 'zip 文件中没有配置',
  sameCopyName: ({ name }) => `有两个副本都名为 ${name}`,
  tooMuchToPropose: ({ max, bytes }) => `最多 ${max} 个配置，合计不超过 ${bytes} 字节`,

  needsReview: ({ rule }) => `规则 ${rule} 要求此变更经过审批。请提交变更申请。${OVERRIDE}`,
  needsRollout: ({ rule }) => `规则 ${rule} 要求新内容分批发布。请分批发布。${OVERRIDE}`,
  needsPublication: ({ rule }) => `规则 ${rule} 要求新内容分批发布，但没有监听者，请直接全量发布。${OVERRIDE}`,
  listenersUnknown: ({ rule }) => `规则 ${rule} 要求新内容分批发布，暂时无法确定是否有监听者，请稍后再试。${OVERRIDE}`,
  ruleDuringBridge: ({ rule }) => `规则 ${rule} 要求审批或分批发布，桥接期间请在 Nacos 中修改。${OVERRIDE}`,
  ruleForEncrypted: ({ rule }) => `规则 ${rule} 要求审批或分批发布，加密内容只能由规则豁免的角色发布。${OVERRIDE}`,
  planTooLax: ({ rule, lack }) => `规则 ${rule} 要求分批计划不得比规则的计划宽松。计划必须包含 ${lack}。${OVERRIDE}`,
  needsAllSteps: ({ rule }) => `规则 ${rule} 要求完成所有批次。暂停后请继续发布。${OVERRIDE}`,
  needsSecondUser: ({ rule }) => `规则 ${rule} 要求等待各批次完成，或由另一位用户全量发布。${OVERRIDE}`,
  needsOtherApprover: '申请人本人和令牌都不能批准变更申请，请由另一位用户批准',
  tooManyProposals: ({ max, files, total }) =>
    `每位申请人最多有 ${max} 个待审批的变更申请、共 ${files} 个文件，整个集群最多 ${total} 个文件`,
  proposalClosed: '该变更申请已关闭或已被替换，详情见配置的事件',
  reviewNeedsLogins: '审批需要开启登录（auth = "on"）',
  emptyRule: '规则至少应要求审批或分批发布之一',

  hasRollout: '已有进行中的分批发布，请先中止或全量发布',
  hasGrayRelease: '已有灰度版本，请先停止灰度或全量发布',
  sameContent: '该配置已经是此内容',
  noListeners: '没有监听者，无法观察任何批次，请直接全量发布',
  sharedAddress: ({ listeners, address }) =>
    `全部 ${listeners} 个监听者共用 ${address}，无法区分它们的长轮询。若经过代理，请将其加入 trusted_proxies；或把批次设为 100%`,
  largeFirstStep: ({ listeners }) => `第一批就会发给全部 ${listeners} 个监听者，请减小批次，或设为 100%`,
  healthPathFails: ({ path }) => `健康检查路径 ${path} 在所有被探测的监听者上都未返回 200`,
  portWithoutPath: '健康检查端口须与健康检查路径一起设置',
  checkUrlFails: '检查 URL 当前未返回 200',
  stepOrder: ({ step, after }) => `批次须递增，且数量在比例之前，但 ${step} 排在 ${after} 之后`,

  noEncryptionKeys: '请先在所有节点上设置 encryption_keys_file',
  memberLacksKey: ({ member, key }) => `节点 ${member} 缺少加密密钥 ${key}`,
  needsVerbatim: '该值含有控制字符，或含有会被应用视为占位符的 ${：请换一个值，或自行转义并勾选“原样使用”',
  secretSize: ({ max }) => `值的长度应为 1 到 ${max} 字节`,
  secretsFull: ({ max }) => `所有机密合计最多 ${max} 字节：请销毁旧版本，或提高 memory_limit`,
  hasReference: ({ name }) => `${name} 中已有形似引用的文本，请先删除`,
  secretsAndBridge: '机密与 Nacos 桥接不能同时使用',
};

const FIELDS = new Map(
  Object.entries({
    application: '应用',
    checkUrl: '检查 URL',
    cluster: '集群',
    content: '内容',
    description: '描述',
    duration: '时长',
    exemptRoles: '豁免角色',
    expectedStatus: '预期状态码',
    'filter.groups': '分组',
    'filter.names': '名称',
    'filter.namespaces': '命名空间',
    group: '分组',
    healthPath: '健康检查路径',
    healthPort: '健康检查端口',
    ip: 'IP 地址',
    ips: 'IP 地址',
    items: '配置',
    keepFor: '保留时长',
    life: '有效期',
    metadata: '元数据',
    module: '模块',
    name: '名称',
    namespace: '命名空间',
    networks: '网段',
    newPassword: '新密码',
    note: '说明',
    password: '密码',
    path: '路径',
    pattern: '匹配模式',
    'plan.healthPort': '健康检查端口',
    'plan.wait': '观察时长',
    port: '端口',
    prefix: '前缀',
    protectThreshold: '保护阈值',
    reason: '原因',
    remark: '备注',
    resource: '资源',
    role: '角色',
    roles: '角色',
    'rollout.healthPort': '健康检查端口',
    'rollout.wait': '观察时长',
    secret: '密钥',
    services: '服务',
    steps: '批次',
    tag: '标签',
    tags: '标签',
    url: 'URL',
    value: '值',
    wait: '观察时长',
    weight: '权重',
  }),
);

/** A refusal in a language. `undefined` if it has no translation: rare ones have no detail, and later versions add codes. */
export function refusalText({ message, field, detail, file }: Refusal, language: Language): string | undefined {
  if (language === 'en') return message;
  const text = byCode<Detail>(CHINESE, detail);
  const label = field && detail && detail.code in OF_VALUES && (FIELDS.get(field) ?? field);
  return text && [file?.name, label, text].filter(Boolean).join('：');
}
