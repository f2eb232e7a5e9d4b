// The settings of a service: threshold and metadata, health checks, guard, and its removal.
import { type ReactNode, useState } from 'react';
import type { Schema } from '@/api/client';
import { EndButton, EndOverrideDialog, OverrideKind } from '@/features/overrides/override';
import { useMessages } from '@/i18n/messages';
import { useNeeds } from '@/session/session';
import { Button } from '@/ui/Button';
import { commonMessages } from '@/ui/messages';
import { Facts, Section } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { serviceMessages } from './messages';
import { CheckDialog, EditDialog, GuardDialog, RemoveServiceDialog } from './settings-dialogs';
import './service.css';

export function Settings({ service }: { service: Schema['ServiceDetail'] }) {
  const t = useMessages(serviceMessages);
  const common = useMessages(commonMessages);
  const needs = useNeeds();
  const write = needs.write(service.may, service.namespace);
  const [dialog, setDialog] = useState<ReactNode>();
  const props = { service, onClose: () => setDialog(undefined) };
  const opens = (label: string, next: ReactNode, right = write) => (
    <Button small needs={right} onPress={() => setDialog(next)}>
      {label}
    </Button>
  );
  const { guard } = service;
  const pairs = Object.entries(service.metadata);
  return (
    <div className="service-settings">
      <Section title={t.general} actions={opens(common.edit, <EditDialog {...props} />)}>
        <Facts
          facts={[
            [t.threshold, service.protectThreshold ?? 0],
            [t.kind, service.persistent ? t.kinds.persistent : t.kinds.ephemeral],
            [t.owner, <SafeText mono>{service.owner ?? common.unknown}</SafeText>],
            [
              common.metadata,
              pairs.length === 0
                ? '–'
                : pairs.map(([key, value]) => (
                    <p key={key}>
                      <SafeText mono>{`${key}=${value}`}</SafeText>
                    </p>
                  )),
            ],
          ]}
        />
      </Section>
      <Section title={t.checks}>
        {!service.persistent && <p className="muted">{t.noChecks}</p>}
        {service.persistent &&
          service.clusters.map((cluster) => (
            <div key={cluster.name} className="row">
              <SafeText>{cluster.name}</SafeText>
              <span className="grow muted">
                <SafeText>
                  {[t.checkKinds[cluster.check.kind], cluster.check.port, cluster.check.path]
                    .filter(Boolean)
                    .join(' · ')}
                </SafeText>
              </span>
              {opens(common.edit, <CheckDialog {...props} cluster={cluster} />)}
            </div>
          ))}
      </Section>
      <Section title={t.guard} actions={opens(t.setGuard, <GuardDialog {...props} />, needs.operate())}>
        <p className="muted">{t.guardHint}</p>
        {guard ? (
          <div className="row">
            <OverrideKind override={guard} />
            {guard.name ? (
              <EndButton
                override={guard}
                onPress={() => setDialog(<EndOverrideDialog override={guard} onClose={props.onClose} />)}
              />
            ) : (
              t.ofNamespace
            )}
          </div>
        ) : (
          <p>{t.noGuard}</p>
        )}
      </Section>
      <Section title={t.removeTitle} actions={opens(common.remove, <RemoveServiceDialog {...props} />)}>
        <p className="muted">{t.removeHint}</p>
      </Section>
      {dialog}
    </div>
  );
}
