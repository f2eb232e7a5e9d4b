// Nodes write their messages in English. These are the ones that users meet daily, in Chinese.
import type { Language } from './messages';

/** A whole message, and its translation. `$1` stands for a part of it, which is translated too if it is known. */
const CHINESE: [RegExp, string][] = [
  [/^the name or the password is wrong$/, '用户名或密码错误'],
  [/^too many wrong passwords; try again later$/, '密码错误次数过多，请稍后再试'],
  [/^the token or the session is not valid here$/, '令牌或会话无效'],
  [/^the token or the session has expired$/, '令牌或会话已过期'],
  [/^the token or the session is revoked$/, '令牌或会话已被吊销'],
  [/^the token is not valid from this address$/, '此令牌不能从当前地址使用'],
  [/^the user or the token is locked, ended or removed$/, '用户或令牌已被锁定、已到期或已删除'],
  [/^sign in, or send a token .*$/, '请先登录'],
  [/^this call needs the role (\w+)(?:, because .*)?$/, '此操作需要角色 $1'],
  [/^this call needs the permission r on (?:what it names in )?(\S+)$/, '此操作需要 $1 的读权限'],
  [/^this call needs the permission w on (?:what it names in )?(\S+)$/, '此操作需要 $1 的写权限'],
  [
    /^this call needs the token of an administrator, .*$/,
    '此操作需要管理员的令牌，或节点 operator.token 文件中的运维令牌',
  ],
  [/^this user is the last administrator;.*$/, '这是最后一个管理员，请先把 ROLE_ADMIN 授予其他用户'],

  [/^there is no service (\S+)$/, '服务 $1 不存在'],
  [/^there is no configuration (\S+)$/, '配置 $1 不存在'],
  [/^there is no namespace (?:with the id )?(\S+)$/, '命名空间 $1 不存在'],
  [/^the namespace (\S+) exists$/, '命名空间 $1 已存在'],
  [/^(?:.* )?(\S+) exists already$/, '$1 已存在'],
  [
    /^the namespace (\S+) is in use: .*\((\d+)\).*\((\d+)\) first$/,
    '命名空间 $1 仍在使用，请先删除其中的 $2 个服务和 $3 个配置',
  ],
  [/^(\S+) has been published meanwhile: .*$/, '$1 已被他人发布了新版本'],
  [/^the store did not find the Leader node.*$/, '存储暂时没有 Leader 或未及时响应，请重试'],

  [
    /^the rule (\S+) asks for (.+?)\. (.+?)\. (?:An undo .*)?In an emergency, .*$/,
    '规则 $1 要求$2。$3。紧急情况下，管理员可以跳过规则',
  ],
  [/^a review of each change$/, '每次变更都经过审批'],
  [/^a rollout of each new content$/, '新内容分批发布'],
  [/^a review of a removal$/, '删除前经过审批'],
  [/^a rollout that is as careful as its own plan$/, '分批计划不得比规则的计划宽松'],
  [/^all steps of a rollout$/, '完成所有批次'],
  [/^a second user to skip approved steps$/, '由另一位用户跳过已批准的批次'],
  [/^Use `rollcall config proposal open .*$/, '请提交变更申请'],
  [/^Use `rollcall config rollout start .*$/, '请分批发布'],
  [/^The plan must have (.*)$/, '计划必须包含 $1'],
  [/^After a pause, go on with .*$/, '暂停后请继续发布'],
  [/^Let the steps run, .*$/, '请等待各批次完成，或请另一位用户全量发布'],
  [/^Nobody listens, so publish .*$/, '没有监听者，请直接全量发布'],
  [/^Without listeners it would need none, .*$/, '暂时无法确定是否有监听者，请稍后再试'],
  [/^During a bridge that is not possible: .*$/, '桥接期间请在 Nacos 中修改'],
  [/^That is not possible for an encrypted content: .*$/, '加密内容只能由规则豁免的角色发布'],
  [/^the caller has no right to write it$/, '没有该配置的写权限'],
  [/^want at most (\d+) configurations, with (\d+) bytes together$/, '最多 $1 个配置，合计不超过 $2 字节'],

  [/^cannot roll out (\S+): (.*)$/, '无法分批发布 $1：$2'],
  [/^it has a rollout already;.*$/, '已有进行中的分批发布，请先中止或全量发布'],
  [/^nobody listens to it .*$/, '没有监听者，无法观察任何批次，请直接全量发布'],
  [
    /^all (\d+) listeners share (.+), and their long polls .*$/,
    '全部 $1 个监听者共用 $2，无法区分它们的长轮询。若经过代理，请将其加入 trusted_proxies；或把批次设为 100%',
  ],
  [/^the first step would reach all (\d+) listeners\..*$/, '第一批就会发给全部 $1 个监听者，请减小批次，或设为 100%'],
  [/^the health path (\S+) responds with 200 at none .*$/, '健康检查路径 $1 在所有被探测的监听者上都未返回 200'],
  [/^the check URL does not respond with 200 now\..*$/, '检查 URL 当前未返回 200'],
  [/^it has a gray release;.*$/, '已有灰度版本，请先停止灰度或全量发布'],
  [/^(?:\S+: )?they must rise, .* but (\S+) follows (\S+)$/, '批次须递增，且数量在比例之前，但 $1 排在 $2 之后'],
  [/^(?:\S+: )?(\S+) is above 100%$/, '$1 超过了 100%'],
  [/^(?:\S+: )?want a time from 1s to 1d$/, '观察时长应在 1s 到 1d 之间'],

  [/^set encryption_keys_file first$/, '请先在所有节点上设置 encryption_keys_file'],
  [/^member (\S+) lacks the encryption key (\w+)$/, '节点 $1 缺少加密密钥 $2'],
  [/^the name of a secret has .*$/, '机密名称应以字母开头，由 1 到 63 个 a-z、0-9 或 - 组成'],
  [/^the value must have 1 to (\d+) bytes$/, '值的长度应为 1 到 $1 字节'],
  [/^the value has (\$\{), .*$/, '该值含有 $1，应用会将其视为占位符：请换一个值，或自行转义并勾选“原样使用”'],
  [/^the value has a control character .*$/, '该值含有控制字符：请换一个值，或自行转义并勾选“原样使用”'],
  [/^all secrets together may have (\d+) bytes.*$/, '所有机密合计最多 $1 字节：请销毁旧版本，或提高 memory_limit'],
  [/^(\S+) already has text like a reference: .*$/, '$1 中已有形似引用的文本，请先删除'],
  [/^secrets and a bridge exclude each other.*$/, '机密与 Nacos 桥接不能同时使用'],
  [
    /^this content cuts off (\d+) listeners?: (.*)\. Without a machine token with r on (\S+), .*$/,
    '此内容将使 $1 个监听者无法获取配置：$2。客户端若没有具备 $3 读权限的机器令牌，将收不到变更，下次启动时也得不到配置',
  ],
  [/^(\S+) does not answer, so this content may .*$/, '$1 没有响应，该节点上的监听者可能无法获取此内容'],
  [/^this node lacks the encryption key of (\S+), .*$/, '此节点缺少 $1 的加密密钥，将拒绝向所有客户端下发此内容'],
  [/^clients get this as text, .* (\S+)$/, '客户端收到的将是原文，引用的格式应为 $1'],
  [/^the namespace (\S+) has secrets, .*\((\d+)\) first.*$/, '命名空间 $1 中仍有机密，请先销毁其 $2 个版本'],
  [/^line (\d+): (.*)$/, '第 $1 行：$2'],
  [/^(\S+) has no secret (\S+)$/, '$1 没有机密 $2'],
  [/^(\S+) needs escaping, so it fits only .*$/, '$1 需要转义，只能用于 YAML、JSON、properties 和 XML'],
  [/^(\S+) needs escaping, so the content must be valid (\w+)$/, '$1 需要转义，配置内容必须是有效的 $2'],
  [/^(\S+) needs escaping, so it must stand in a value.*$/, '$1 需要转义，只能用在值中，不能用在键、注释或转义序列中'],
  [/^(\S+) needs escaping, so a value that also .*$/, '$1 需要转义，与原样版本同在一个值中时，该值须加双引号'],
  [/^(\S+) needs escaping, and could form .*$/, '$1 需要转义，不能紧跟在美元符号或另一个引用之后'],
  [/^(\S+) is destroyed$/, '$1 已销毁'],
  [/^malformed reference, want (\S+)$/, '引用格式有误，应为 $1'],
  [
    /^this node has no encryption_keys_file, .*$/,
    '此节点未设置 encryption_keys_file，客户端收到的是引用本身，而不是值',
  ],
  [/^(\S+) is escaped as in 0.4.0.*$/, '$1 按 0.4.0 的规则转义，Spring 可能只读到一部分：请去掉 CDATA，或设置新版本'],
  [/^(\S+) is not the newest version of that secret, which is (\S+)$/, '$1 不是该机密的最新版本，最新的是 $2'],

  [/^(\w+): (want .*|it .*)$/, '$1：$2'],
  [/^want at most (\d+) characters$/, '最多 $1 个字符'],
  [/^want a number from (\S+) to (\S+)$/, '应为 $1 到 $2 之间的数字'],
  [/^it must not be blank$/, '不能为空'],
  [/^it is wrong$/, '不正确'],
  [/^it has a character that is not allowed$/, '含有不允许的字符'],
  [/^it has a character that is not allowed\. Allowed: (.*)$/, '含有不允许的字符，只能使用 $1'],
  [/^it must be a text of 1 to 72 bytes$/, '长度应为 1 到 72 字节'],
  [/^it must be 1 to 128 bytes without .*$/, '长度应为 1 到 128 字节，且不含空格、逗号和控制字符'],

  [/^(U\+\w+) looks like a space, but is part of the key or value$/, '$1 看起来是空格，但会成为键或值的一部分'],
  [/^a tab is not allowed here; use spaces$/, '此处不能使用 Tab，请使用空格'],
  [/^the indentation is wrong$/, '缩进有误'],
  [/^':' is not allowed here; .*$/, "此处不能有 ':'，请检查缩进和上一行，或给值加引号"],
  [/^expected a key, followed by ':' and a space$/, "此处应为键，后跟 ':' 和空格"],
  [/^expected a key; check the indentation.*$/, '此处应为键，请检查缩进，或给值加引号'],
  [/^a value must not begin with (.+); put it in quotes$/, '值不能以 $1 开头，请加引号'],
  [/^the key (".*") is already in line (\d+)$/, '键 $1 已在第 $2 行出现'],
  [/^a quote is not closed$/, '引号未闭合'],
  [/^(.+) is not closed$/, '$1 未闭合'],
  [
    /^Spring Cloud Alibaba accepts comments in JSON.*$/,
    'Spring Cloud Alibaba 自 2.2.10、2021.0.5.0 和 2022.0.0.0 起才接受 JSON 注释；更早的版本、2021.1 和严格的解析器无法读取此内容',
  ],
  [/^a byte order mark hides the first key.*$/, 'BOM 会使 Java 读不到第一个键，请将文件保存为不带 BOM 的 UTF-8'],
  [/^a comma must not come before (.+)$/, '$1 之前不能有逗号'],
  [/^the text ends too early: .*$/, '内容提前结束：有未闭合的引号、括号或元素'],
  [/^expected (.+), found (.+); check the indentation$/, '应为 $1，实际为 $2，请检查缩进'],
  [/^expected (.+), found ([^;]+)$/, '应为 $1，实际为 $2'],
  [/^('.+') or (.+)$/, '$1 或 $2'],
  [/^the end of the text$/, '内容结尾'],
  [/^the end of the line$/, '行尾'],
  [/^a value$/, '值'],
  [/^a key in double quotes$/, '带双引号的键'],
];

/** The fields that a message begins with. */
const FIELDS = new Map(
  Object.entries({
    name: '名称',
    group: '分组',
    namespace: '命名空间',
    description: '描述',
    password: '密码',
    currentPassword: '当前密码',
    port: '端口',
    weight: '权重',
    cluster: '集群',
    note: '说明',
  }),
);

/** A message of a node in a language; `undefined` if there is no translation. */
export function translated(message: string, language: Language): string | undefined {
  if (language === 'en') return message;
  for (const [pattern, template] of CHINESE) {
    const parts = pattern.exec(message);
    if (!parts) continue;
    const field = template === '$1：$2' ? parts[1] : undefined;
    return template.replace(/\$(\d)/g, (_, index: string) => {
      const part = parts[Number(index)] ?? '';
      return (part === field ? FIELDS.get(part) : translated(part, language)) ?? part;
    });
  }
  return undefined;
}
