// Notes what the viewer of a page sees, ten times a second. The type seen in browser_test.go has the fields.
(rateByHeight => {
  const stallAfter = 0.3; // seconds for which a frame stands
  const skipFrom = 0.5; // seconds by which the position runs ahead of the clock between two looks
  const settling = 5; // seconds of playing in which a player may still choose its position
  const clock = performance.now.bind(performance); // a test may replace the page's clocks
  const seen = { first: 0, stalls: 0, stalled: 0, skipped: 0, played: 0, kbit: 0, behind: 0, seek: 0, offAir: false, samples: [] };
  let video, position, last, soughtAt;
  let still = 0;

  function findVideo(root) {
    const inShadows = () => [...root.querySelectorAll('*')].map(e => e.shadowRoot && findVideo(e.shadowRoot)).find(Boolean);
    return root.querySelector('video') ?? inShadows();
  }

  const rate = () => rateByHeight[video.videoHeight] ?? 0;
  const behind = () => (video.seekable.length ? video.seekable.end(0) - position : 0);

  function buffer() {
    for (let i = 0; i < video.buffered.length; i++) {
      if (video.buffered.start(i) <= position && position <= video.buffered.end(i)) return video.buffered.end(i) - position;
    }
    return 0;
  }

  function noteSeek(now) {
    const files = performance.getEntriesByType('resource').filter(file => file.startTime >= 1000 * soughtAt);
    seen.seek = now - soughtAt;
    seen.seekRequests = files.length;
    seen.seekBytes = files.reduce((sum, file) => sum + file.encodedBodySize, 0);
  }

  // The browser lists a request when it has ended, and only its first 250.
  function requests() {
    return ['navigation', 'resource'].flatMap(type => performance.getEntriesByType(type)).map(entry => ({
      path: new URL(entry.name).pathname,
      sent: entry.requestStart / 1000,
      first: entry.responseStart / 1000,
      last: entry.responseEnd / 1000,
      bytes: entry.encodedBodySize,
    }));
  }

  function notePlaying(now, passed) {
    if (!seen.first) setTimeout(() => (seen.start = requests().filter(request => request.sent < now)), 2000);
    seen.first ||= now;
    if (soughtAt) noteSeek(now);
    soughtAt = undefined;
    still = 0;
    seen.played += passed;
    seen.kbit += passed * rate();
    seen.behind += passed * behind();
  }

  function noteStanding(passed) {
    if (still >= stallAfter) {
      seen.stalled += passed;
    } else if (still + passed >= stallAfter) {
      seen.stalls++;
      seen.stalled += still + passed;
    }
    still += passed;
  }

  function look() {
    const now = clock() / 1000;
    const passed = now - last;
    last = now;
    seen.offAir ||= !!document.body?.textContent.includes('This channel is not on air');
    if (!video?.isConnected) video = findVideo(document);
    if (!video) return;
    const moved = video.currentTime - position;
    position = video.currentTime;
    const playing = moved > 0 && video.readyState > 2 && !video.paused;
    if (playing) notePlaying(now, passed);
    else if (seen.first && !soughtAt) noteStanding(passed);
    if (seen.played > settling && moved > passed + skipFrom) seen.skipped += moved - passed;
    seen.samples.push({ at: now, playing, rate: rate(), behind: behind(), buffer: buffer(), stalled: seen.stalled });
  }

  // seek goes to so many seconds before the end. The wait for the next frame is no stall, and the jump no skip.
  function seek(beforeEnd) {
    performance.setResourceTimingBufferSize(1e4);
    soughtAt = clock() / 1000;
    video.currentTime = video.duration - beforeEnd;
    position = video.currentTime;
  }

  function scriptBytes() {
    const scripts = performance.getEntriesByType('resource').filter(entry => new URL(entry.name).pathname.endsWith('.js'));
    return scripts.reduce((sum, entry) => sum + entry.transferSize, 0);
  }

  setInterval(look, 100);
  window.observer = { seen, seek, requests, report: () => ({ ...seen, now: clock() / 1000, scriptBytes: scriptBytes() }) };
})
