// The words of the panel of secrets.
import { defineMessages, formatNumber, plural } from '@/i18n/messages';

export const secretMessages = defineMessages({
  en: {
    secrets: 'Secrets',
    versions: 'Versions of secrets',
    none: 'No secrets yet',
    noneText: 'The content has only a reference. Permitted machine tokens get the value in its place.',
    version: 'Version',
    states: { usable: 'Usable', undecryptable: 'Key is missing', destroyed: 'Destroyed' },
    classes: { simple: 'Simple', text: 'Text', verbatim: 'Verbatim' },
    usedBy: (versions: string) => `Used by version ${versions}`,
    unused: 'In no release',
    anonymous: 'anonymous',
    reference: 'Reference',
    insert: 'Insert',
    insertVersion: (version: string) => `Insert ${version}`,
    editToInsert: 'Edit the content to insert a reference.',

    add: 'Add version',
    name: 'Secret',
    value: 'Value',
    verbatim: 'Verbatim: insert it without escaping',
    severalLines: 'This field takes one line. For several, use rollcall secrets set --value-file.',
    added: (version: string) =>
      `${version} is stored, and cannot be shown again. Applications get it once a published content names it.`,
    denied: (count: number, resource: string) =>
      `${plural(count, 'listener')} would not get that content, for lack of a machine token with r on ${resource}:`,
    more: (count: number) => `and ${formatNumber(count)} more`,
  },
  zh: {
    secrets: '机密',
    versions: '机密的版本',
    none: '还没有机密',
    noneText: '配置内容中只保存引用。有权限的机器令牌获取配置时，引用会被替换为值。',
    version: '版本',
    states: { usable: '可用', undecryptable: '缺少加密密钥', destroyed: '已销毁' },
    classes: { simple: '简单值', text: '文本', verbatim: '原样' },
    usedBy: (versions) => `被配置版本 ${versions} 引用`,
    unused: '未被已发布的内容引用',
    anonymous: '匿名',
    reference: '引用',
    insert: '插入',
    insertVersion: (version) => `插入 ${version}`,
    editToInsert: '编辑配置内容时可插入引用。',

    add: '添加版本',
    name: '机密名称',
    value: '值',
    verbatim: '原样使用（verbatim）：插入时不转义',
    severalLines: '此处只能输入一行。多行的值请使用 rollcall secrets set --value-file。',
    added: (version) => `${version} 已保存，其值不会再次显示。发布引用它的内容后，应用才会获取到。`,
    denied: (count, resource) =>
      `${formatNumber(count)} 个监听者将无法获取该内容，它们需要对 ${resource} 有读权限的机器令牌：`,
    more: (count) => `另有 ${formatNumber(count)} 个`,
  },
});
