# Keeps a set in a file of its own. With the argument `sync`, each element is durable before its reply.
touch elements
sync
while read -r line; do
    src=${line#*'"src":"'}
    id=${line#*'"msg_id":'}
    element=${line#*'"element":'}
    case $line in
    *'"init"'*) reply='"type":"init_ok"' ;;
    *'"add"'*)
        printf '%s,' "${element%%[,\}]*}" >> elements
        [ "$1" != sync ] || sync elements
        reply='"type":"add_ok"'
        ;;
    *)
        read -r elements < elements
        reply='"type":"read_ok","value":['${elements%,}']'
        ;;
    esac
    echo '{"src":"","dest":"'"${src%%\"*}"'","body":{'"$reply"',"in_reply_to":'"${id%%[,\}]*}"'}}'
done
