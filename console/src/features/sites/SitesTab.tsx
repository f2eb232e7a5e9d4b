// Sites, their drains, and what is borrowed by which rule.
import type { ReactNode } from 'react';
import { call } from '@/api/client';
import { useApi } from '@/api/query';
import { Loaded, MissingNodes } from '@/ui/states';
import { BorrowingServices } from './borrowing';
import { DrainTable } from './DrainTable';
import { LinkTable } from './LinkTable';
import { POLLED } from './polling';
import { RuleTable } from './RuleTable';
import { SiteMap } from './SiteMap';
import './sites.css';

export function SitesTab(): ReactNode {
  return (
    <Loaded query={useApi(call('GET', 'sites'), POLLED)}>
      {(report) => (
        <div className="sites">
          <MissingNodes missing={report.missing} />
          <SiteMap report={report} />
          <DrainTable readers={report.readers} />
          <LinkTable sites={report.sites} />
          <BorrowingServices />
          <RuleTable sites={report.sites} />
        </div>
      )}
    </Loaded>
  );
}
