import { has, param, View } from "../ui";
import { ChannelView } from "./channel";
import { AddChannel } from "./form";
import { ImportList } from "./import";
import { ChannelList } from "./list";
import { hasChannels, NoOrigin } from "./parts";

export { StreamKeys } from "./keys";

export function Channels({ path: [name] }: { path: string[] }) {
  if (!hasChannels()) {
    return (
      <View title="Channels">
        <NoOrigin what="channels" />
      </View>
    );
  }
  if (name) return <ChannelView key={name} name={name} />;
  if (param("add")) return <AddChannel />;
  return param("import") && has("origin") ? <ImportList /> : <ChannelList />;
}
