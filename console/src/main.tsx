// Starts the console.
import './styles/index.css';
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { App } from './app/App';
import { finishOidcLogin } from './features/sign-in/oidc';

function render(oidcFailure?: Error): void {
  const root = document.getElementById('root');
  if (!root) return;
  createRoot(root).render(
    <StrictMode>
      <App oidcFailure={oidcFailure} />
    </StrictMode>,
  );
}

finishOidcLogin().then(() => render(), render);
