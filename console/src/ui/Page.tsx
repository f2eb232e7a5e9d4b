// The frame of a page, and the parts that pages are laid out with.
import { ChevronRight } from 'lucide-react';
import { Fragment, type ReactNode, useEffect, useId } from 'react';
import { useNamespaceName } from '@/session/namespace';
import { shorten, visible } from '@/text/visible';
import { NamespaceTag } from './NamespaceTag';
import { SafeText } from './SafeText';

interface PageProps {
  title: string;
  /** Left out on pages about the whole cluster. */
  namespace?: string;
  /** A link to the list that this page belongs to. */
  parent?: ReactNode;
  /** Badges after the title. */
  badges?: ReactNode;
  /** One line below the title. */
  description?: ReactNode;
  actions?: ReactNode;
  children: ReactNode;
}

/** A column as high as the window. A table or tabs in it shrink and scroll; a child of the class `fill` also grows. */
export function Page({ title, namespace, parent, badges, description, actions, children }: PageProps) {
  const nameOf = useNamespaceName();
  const windowTitle = [shorten(title, 80), namespace && nameOf(namespace), 'Rollcall'].filter(Boolean).join(' · ');
  useEffect(() => {
    document.title = visible(windowTitle);
  }, [windowTitle]);
  return (
    <div className="page" data-scroll-restoration-id="page">
      <div className="page-header">
        <div className="page-heading">
          <div className="page-title">
            {parent && (
              <span className="page-parent">
                {parent}
                <ChevronRight aria-hidden />
              </span>
            )}
            <h1>
              <SafeText>{title}</SafeText>
            </h1>
            {namespace !== undefined && <NamespaceTag namespace={namespace} />}
            {badges}
          </div>
          {description && <div className="page-description">{description}</div>}
        </div>
        {actions && <div className="row">{actions}</div>}
      </div>
      {children}
    </div>
  );
}

export function Toolbar({ children }: { children: ReactNode }) {
  return <div className="toolbar">{children}</div>;
}

export function Section({ title, actions, children }: { title: string; actions?: ReactNode; children: ReactNode }) {
  const id = useId();
  return (
    <section className="section" aria-labelledby={id}>
      <div className="section-header">
        <h2 id={id}>{title}</h2>
        {actions && <div className="row">{actions}</div>}
      </div>
      {children}
    </section>
  );
}

/** Names with their values. */
export function Facts({ facts }: { facts: ([name: string, value: ReactNode] | false | null | undefined)[] }) {
  return (
    <dl className="facts">
      {facts.map(
        (fact) =>
          fact && (
            <Fragment key={fact[0]}>
              <dt>
                <SafeText>{fact[0]}</SafeText>
              </dt>
              <dd>{fact[1]}</dd>
            </Fragment>
          ),
      )}
    </dl>
  );
}
