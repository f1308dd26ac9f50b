// Makes a pause of the whole browser last an hour for the page. Its date starts that much early, and is right afterwards.
(() => {
  const hour = 3600_000;
  const longestPause = 30_000; // ms without a look at the clocks that are no sleep
  const clock = performance.now.bind(performance);
  const RealDate = Date;
  let last = clock();
  let added = 0;

  function slept() {
    const now = clock();
    if (now - last > longestPause) added = hour;
    last = now;
    return added;
  }

  const dateNow = () => RealDate.now() - hour + slept();
  performance.now = () => clock() + slept();
  window.Date = new Proxy(RealDate, {
    construct: (target, args, newTarget) => Reflect.construct(target, args.length ? args : [dateNow()], newTarget),
    get: (target, key) => (key === 'now' ? dateNow : target[key]),
  });
  setInterval(slept, 1000);
})()
