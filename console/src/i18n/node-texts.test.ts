import { expect, test } from 'vitest';
import { translated } from './node-texts';

test.each([
  ['name: want at most 128 characters', '名称：最多 128 个字符'],
  ["expected ',' or ']', found the end of the text", "应为 ',' 或 ']'，实际为 内容结尾"],
  ['there is no service name', '服务 name 不存在'],
  ['line 4: orders.yaml has no secret db.3', '第 4 行：orders.yaml 没有机密 db.3'],
  [
    'the rule prod:*:config/* asks for a review of a removal. Use `rollcall config proposal open a.yaml --remove`. In an emergency, an administrator can add `--override-rule REASON`',
    '规则 prod:*:config/* 要求删除前经过审批。请提交变更申请。紧急情况下，管理员可以跳过规则',
  ],
  ['something new', undefined],
])('%s', (message, chinese) => {
  expect([translated(message, 'zh'), translated(message, 'en')]).toEqual([chinese, message]);
});
