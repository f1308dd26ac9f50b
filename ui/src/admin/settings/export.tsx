// The settings as a config file.
import { useState } from "preact/hooks";
import { api, ChangeButton, CopyField, Dialog, download, Field, Loaded, usePoll } from "../ui";

const files: Record<string, string> = { serve: "weir.yaml", origin: "origin.yaml", edge: "edge.yaml" };

export function Export() {
  const [open, setOpen] = useState(false);
  return (
    <>
      <ChangeButton onClick={() => setOpen(true)}>Export as YAML…</ChangeButton>
      {open && (
        <Dialog title="Export as YAML" wide onClose={() => setOpen(false)}>
          <ConfigFile />
        </Dialog>
      )}
    </>
  );
}

function ConfigFile() {
  const [kind, setKind] = useState("serve");
  const params = { query: { for: kind } };
  const poll = usePoll((signal) => api.GET("/api/v1/settings/export", { params, signal }), [kind], 0);
  const kinds = Object.keys(files).map((key): [string, string] => [key, `weir ${key}`]);
  const file = files[kind] ?? "";
  const hint =
    "It has the secrets of EPG sources, CDNs and alerts. Keys that you put into a config file become read-only here.";
  return (
    <>
      <Field label="For" name="for" options={kinds} value={kind} onInput={setKind} />
      <Loaded of={poll}>
        {({ yaml }) =>
          yaml ? (
            <>
              <CopyField label={file} value={yaml} rows={14} hint={hint} />
              <div class="row buttons">
                <button type="button" class="primary" onClick={() => download(file, [yaml], "application/yaml")}>
                  Download
                </button>
              </div>
            </>
          ) : (
            <p class="dim">All settings for this file have their defaults.</p>
          )
        }
      </Loaded>
    </>
  );
}
