var e=RegExp(`^("(?:[^"\\\\]|\\\\.)*"|[^=]+?)\\s*=\\s*(.*)$`,`s`);function t(e){let t=(e,t)=>/^[\s"]|\s$|\p{Cc}/u.test(e)||t&&/^$|=/.test(e)?JSON.stringify(e):e;return Object.entries(e).map(([e,n])=>`${t(e,!0)}=${t(n,!1)}`).join(`
`)}var n=e=>t(e).replaceAll(`
`,`, `);function r(t){let n=[];for(let[r,a]of t.split(`
`).entries()){if(a.trim()===``)continue;let[t,o]=e.exec(a.trim())?.slice(1).map(i)??[];if(t===void 0||o===void 0)return r+1;n.push([t,o])}return Object.fromEntries(n)}function i(e){try{return e.startsWith(`"`)?JSON.parse(e):e}catch{}}export{n,r,t};