// Tabs. The caller keeps the chosen one in the URL, and renders its content as the children.
import type { ReactNode } from 'react';
import { Tabs as AriaTabs, Tab, TabList, TabPanel } from 'react-aria-components';
import { formatNumber } from '@/i18n/messages';

interface Props<Id extends string> {
  label: string;
  tabs: { id: Id; label: string; count?: number | null }[];
  value: Id;
  onChange: (id: Id) => void;
  children: ReactNode;
}

export function Tabs<Id extends string>({ label, tabs, value, onChange, children }: Props<Id>) {
  return (
    <AriaTabs className="tabs" selectedKey={value} onSelectionChange={(id) => id !== value && onChange(id as Id)}>
      <TabList className="tab-list" aria-label={label}>
        {tabs.map((tab) => (
          <Tab key={tab.id} id={tab.id} className="tab">
            {tab.label}
            {tab.count != null && <span className="count">{formatNumber(tab.count)}</span>}
          </Tab>
        ))}
      </TabList>
      <TabPanel key={value} id={value} className="tab-panel">
        {children}
      </TabPanel>
    </AriaTabs>
  );
}
